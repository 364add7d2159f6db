/**
 * The answer to a gRPC call at another port than gRPC's.
 * Runs on: main, Kafka worker. Touches: nothing.
 */

/** Returns the headers that fail the call with FAILED_PRECONDITION. `port` names the port that it has reached. */
export function wrongPortHeaders(port: string): Record<string, string> {
  const remedy = 'Connect to its grpcPort, usually 10400.'
  return {
    ':status': '200',
    'content-type': 'application/grpc',
    'grpc-status': '9',
    'grpc-message': `INVALID_REQUEST: this is the broker's ${port}. ${remedy}`,
    'streambus-error': 'INVALID_REQUEST',
    'streambus-remedy': remedy,
  }
}
