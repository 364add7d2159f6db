version: v2
lint:
  use: [STANDARD]
  # gRPC defines these services.
  ignore: [grpc]
breaking:
  use: [FILE]
