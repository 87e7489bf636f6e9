module go_client

go 1.19

require godwit v0.0.0

replace godwit => ../../dataplane/client/go
