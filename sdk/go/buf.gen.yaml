version: v2
plugins:
  - local: .cache/bin/protoc-gen-go
    out: .
    opt: module=streambus.example/streambus.git/sdk/go
  - local: .cache/bin/protoc-gen-go-grpc
    out: .
    opt: module=streambus.example/streambus.git/sdk/go
