# The defaults of Godwit's image. Variables such as GODWITD_STORAGE_MODE and arguments such as --set storage.mode=cache override them.
# A store saves its items in the volume /data.
# Clients with a private address can read and write everything, and others get nothing: see /usr/share/doc/godwit/containers.md.
node:
  name: auto # the container's host name
  memory_max: auto # follows the container's limit

data:
  port:
    kind: socket
  address: auto

resp:
  listen: "[::]:6379" # IPv4 and IPv6

memcached:
  listen: "[::]:11211"

tcp:
  allow: private # this host, the members, and networks such as 10.0.0.0/8
