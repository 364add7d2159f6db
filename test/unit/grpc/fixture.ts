/**
 * A broker with gRPC for a suite, and a new connection and topic name for each test.
 * Runs on: the test process.
 */
import type { BrokerOptions } from '#src/broker/start-broker.js'
import { GrpcClient } from '../../support/grpc-client.js'
import { KafkaFixture } from '../../support/kafka-fixture.js'

export function useBroker(
  use: (grpc: GrpcClient, topic: string, fixture: KafkaFixture) => void,
  options: BrokerOptions = {},
): void {
  let fixture: KafkaFixture
  let grpc: GrpcClient
  let count = 0
  before(async () => {
    fixture = await KafkaFixture.start({ kafkaPort: -1, grpcPort: 0, journalMemoryBytes: 128 << 20, ...options })
  })
  beforeEach(() => use((grpc = new GrpcClient(fixture.broker.grpcAddress)), `topic-${++count}`, fixture))
  afterEach(() => grpc.close())
  after(async () => {
    await fixture.broker.close()
    const bug = fixture.logs.find((line) => line.includes('the HTTP route'))
    if (bug !== undefined) throw new Error(bug)
  })
}
