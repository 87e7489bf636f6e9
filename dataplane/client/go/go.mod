module godwit

go 1.19
