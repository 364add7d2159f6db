/**
 * The long runs behind `npm run chaos`, `npm run simulate` and `npm run fuzz`. A new run is one row here.
 */

export interface Run {
  /** The program's path below build/. */
  readonly program: string
  /** Options that always come before the user's. */
  readonly options?: readonly string[]
  readonly about: string
}

export interface Family {
  /** The run that starts when no name is given. A family without one lists its runs. */
  readonly defaultRun?: string
  readonly runs: Readonly<Record<string, Run>>
}

const chaos: Family = {
  runs: {
    core: { program: 'test/simulation/chaos-core.js', about: 'a journal or a log alone, on a disk that loses power' },
    storage: { program: 'test/simulation/chaos-storage.js', about: 'the whole storage engine on such a disk' },
    kill: { program: 'test/chaos/kill.js', about: 'kill -9 of a broker at random instants' },
    power: { program: 'test/chaos/power.js', about: 'the same, and unsynced writes are partly undone' },
    cluster: { program: 'test/chaos/cluster/mixed-faults.js', about: 'every kind of fault on three brokers' },
    transactions: {
      program: 'test/chaos/cluster/mixed-faults.js',
      options: ['--bank'],
      about: 'the same, while money moves in transactions',
    },
    'cluster-power': { program: 'test/chaos/cluster/power-cuts.js', about: 'three brokers lose power at once' },
    archive: { program: 'test/chaos/archive/main.js', about: 'restores, tiering and regions, while money moves' },
    connections: { program: 'test/chaos/connections.js', about: 'idle, half-open, slow and flooding connections' },
    topics: { program: 'test/chaos/topics.js', about: 'topics that are created and deleted in loops' },
    streams: { program: 'test/streams/chaos.js', about: 'streams under kills, power cuts and failovers' },
    compaction: { program: 'test/chaos/compaction.js', about: 'compaction that is interrupted at every step' },
    postgres: { program: 'test/chaos/postgres.js', about: 'DDL, kills and failovers under the PostgreSQL connector' },
    queues: { program: 'test/chaos/queues/main.js', about: 'a work queue whose workers and brokers are killed' },
    groups: { program: 'test/chaos/groups.js', about: 'group members that are killed, frozen and restarted' },
  },
}

const simulate: Family = {
  defaultRun: 'broker',
  runs: {
    broker: { program: 'test/simulation/simulate.js', about: 'a whole broker with its clients' },
    groups: { program: 'test/simulation/simulate-groups.js', about: 'the coordinator of consumer groups' },
    queues: { program: 'test/simulation/simulate-queues.js', about: 'a work queue with its feeder and front ends' },
    sets: { program: 'test/simulation/simulate-sets.js', about: 'replica sets on three to five brokers' },
    streams: { program: 'test/simulation/simulate-streams.js', about: 'streams, forks and TTLs on three brokers' },
    transactions: { program: 'test/simulation/simulate-transactions.js', about: 'transactions on three brokers' },
    archive: { program: 'test/simulation/simulate-archive.js', about: 'backups, restores, tiering and two regions' },
    cuts: { program: 'test/simulation/simulate-cuts.js', about: 'broken links, lost majorities and changed addresses' },
  },
}

const fuzz: Family = {
  defaultRun: 'frames',
  runs: {
    frames: { program: 'test/fuzz/fuzz.js', about: 'hostile WebSocket frames and HTTP against a broker' },
    kafka: { program: 'test/fuzz/fuzz-kafka.js', about: "random and damaged requests in Kafka's protocol" },
    grpc: { program: 'test/fuzz/fuzz-grpc.js', about: "gRPC's transcoder, against the protobuf library" },
    decoders: { program: 'test/fuzz/fuzz-decoders.js', about: 'damaged input for every decoder, in one process' },
  },
}

/** Each key is the name of an npm script. */
export const families: Readonly<Record<string, Family>> = { chaos, simulate, fuzz }
