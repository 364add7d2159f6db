# The configuration that `npm start` runs with. Every key, its unit, range and default: docs/reference/configuration.md.
# Each key can be given in the environment too: dataFolder as STREAMBUS_DATA_FOLDER.

dataFolder: ./data
host: 127.0.0.1
port: 9400
grpcPortOffset: 1000 # gRPC on 10400, or 1000 above another --port
