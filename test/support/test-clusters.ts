/**
 * What all clusters of tests share, and a cluster of broker processes.
 * Runs on: the test process. Touches: child processes, a temporary folder.
 */
import { fileURLToPath } from 'node:url'
import { LocalCluster, type LocalClusterOptions } from '#src/tools/local-cluster/local-cluster.js'

export interface FailoverOption {
  /** Keeps the broker's own election timeout, for a test of how brokers replace a silent leader. */
  readonly failover?: boolean
}

/** A busy machine can pause a broker for a second, which must not start an election that no test expects. */
const patientElectionTimeoutMs = 3000

export function electionConfig({ failover = false }: FailoverOption): { electionTimeoutMs?: number } {
  return failover ? {} : { electionTimeoutMs: patientElectionTimeoutMs }
}

/** Its brokers start from cached code. The chaos runs start theirs as they ship. */
export function startLocalCluster(options: Partial<LocalClusterOptions> & FailoverOption = {}): Promise<LocalCluster> {
  const program = [fileURLToPath(new URL('./cli-main.js', import.meta.url))]
  const config = { frontEnd: 'ws', ...electionConfig(options), ...options.config }
  return LocalCluster.start({ program, ...options, config })
}
