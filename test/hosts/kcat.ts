/**
 * kcat as a producer or a consumer, with the settings that make librdkafka leave a silent broker soon.
 * Runs on: the clients' host. Touches: a child process.
 */
import { createInterface } from 'node:readline'
import { Program } from '../kafka/program.js'
import { type Hosts, kafkaPort } from './hosts.js'
import { nameOf } from './network.js'

export function startKcat(
  hosts: Hosts,
  brokerIds: readonly number[],
  args: readonly string[],
  onLine: (line: string) => void = () => {},
): Program {
  const settings = {
    'bootstrap.servers': brokerIds.map((brokerId) => `${nameOf(brokerId)}:${kafkaPort}`).join(),
    'security.protocol': 'SASL_SSL',
    'ssl.ca.location': hosts.caFile,
    'sasl.mechanism': 'PLAIN',
    'sasl.username': 'test',
    'sasl.password': hosts.access.token,
    'socket.timeout.ms': 3000,
    'socket.connection.setup.timeout.ms': 3000,
    'topic.metadata.refresh.interval.ms': 1000,
    'reconnect.backoff.max.ms': 1000,
  }
  const options = Object.entries(settings).flatMap(([name, value]) => ['-X', `${name}=${value}`])
  // -E: it goes on when a broker fails.
  const kcat = new Program(['kcat', '-E', ...options, ...args])
  createInterface({ input: kcat.child.stdout }).on('line', onLine)
  return kcat
}
