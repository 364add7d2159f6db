/**
 * The programs of examples/kafka and of copiers/: what each needs, and how it is built and started.
 * Runs on: the test process. Touches: the cache of installed.ts.
 */
import { basename } from 'node:path'
import { compiled, installed, jarsOf, java } from './installed.js'
import type { Command } from './program.js'

export interface Example {
  readonly needs: readonly string[]
  build(): Promise<Command>
}

const filesOf = (folder: string, ...names: string[]): string[] =>
  names.map((name) => `examples/kafka/${folder}/${name}`)

const copier = (name: string): string => `test/kafka/copiers/${name}`

const inNode = (folder: string, source = `examples/kafka/${folder}/worker.mjs`): Example => ({
  needs: ['npm'],
  async build() {
    const install: Command = ['npm', 'install', '--prefix=.', '--no-audit', '--no-fund', '--ignore-scripts']
    return [
      process.execPath,
      `${await installed([...filesOf(folder, 'package.json'), source], install)}/${basename(source)}`,
    ]
  },
})

const inPython = (folder: string, source = `examples/kafka/${folder}/worker.py`): Example => ({
  needs: ['python3', 'pip3'],
  async build() {
    const install: Command = ['python3', '-m', 'pip', 'install', '--target=.', '-r', 'requirements.txt']
    return [
      'python3',
      `${await installed([...filesOf(folder, 'requirements.txt'), source], install)}/${basename(source)}`,
    ]
  },
})

const inJava = (source: string, ...mavenArgs: string[]): Example => ({
  needs: ['javac', 'mvn'],
  async build() {
    const jars = await jarsOf('examples/kafka/java/pom.xml', ...mavenArgs)
    return java(await compiled(source, jars), basename(source, '.java'))
  },
})

const inGo = (folder: string, source = `examples/kafka/${folder}/main.go`): Example => ({
  needs: ['go'],
  async build() {
    const build: Command = ['go', 'build', '-buildvcs=false', '-o', 'worker']
    return [`${await installed([...filesOf(folder, 'go.mod', 'go.sum'), source], build)}/worker`]
  },
})

export const copiers: Readonly<Record<string, Example>> = {
  'java-4.4': inJava(copier('Copier.java')),
  'java-2.8': inJava(copier('Copier.java'), '-Dkafka.version=2.8.2'),
  kafkajs: inNode('kafkajs', copier('kafkajs.mjs')),
  'confluent-kafka': inPython('confluent-kafka', copier('with_confluent.py')),
  'kafka-python': inPython('kafka-python', copier('with_kafka_python.py')),
  'franz-go': inGo('franz-go', copier('copier.go')),
  sarama: inGo('sarama', copier('sarama.go')),
  aiokafka: inPython('aiokafka', copier('with_aiokafka.py')),
}

export const examples = {
  kafkajs: inNode('kafkajs'),
  platformatic: inNode('platformatic'),
  kafkaPython: inPython('kafka-python'),
  confluent: inPython('confluent-kafka'),
  java: inJava('examples/kafka/java/Worker.java'),
  javaOf2018: inJava('examples/kafka/java/Worker.java', '-Dkafka.version=2.0.1'),
  franzGo: inGo('franz-go'),
  kafkaGo: inGo('kafka-go'),
  sarama: inGo('sarama'),
  aiokafka: inPython('aiokafka'),
  kcat: { needs: ['kcat'], build: async () => ['sh', 'examples/kafka/kcat/worker.sh'] },
} satisfies Record<string, Example>

export const committedReaderInKafkaGo = inGo('kafka-go', 'test/kafka/read_committed.go')

export const bearerClients = {
  Java: {
    needs: ['mvn', 'javac'],
    async build() {
      const jars = [await jarsOf('examples/kafka/java/pom.xml'), await jarsOf('test/kafka/bearer/pom.xml')]
      return java(await compiled('test/kafka/bearer/Bearer.java', jars.join(':')), 'Bearer')
    },
  },
  librdkafka: inPython('confluent-kafka', 'test/kafka/bearer/bearer.py'),
}

export const shareWorkers = {
  Java: inJava('test/kafka/share-workers/ShareWorker.java'),
  'confluent-kafka': inPython('confluent-kafka', 'test/kafka/share-workers/share_worker.py'),
}

export const batchWorker = inJava('test/kafka/share-workers/BatchWorker.java')

/** The tests that ship in franz-go's module, compiled where Go keeps it. */
export const soakProbes = {
  java: inJava('test/chaos/soak/Probe.java'),
  librdkafka: inPython('confluent-kafka', 'test/chaos/soak/probe.py'),
}

export const testsOfFranzGo: Example = {
  needs: ['go'],
  async build() {
    const build: Command = ['go', 'test', '-c', '-vet=off', '-o', 'tests', 'github.com/twmb/franz-go/pkg/kgo']
    return [`${await installed(filesOf('franz-go', 'go.mod', 'go.sum'), build)}/tests`]
  },
}

export const adminInSarama = inGo('sarama', 'test/kafka/sarama_admin.go')

export function withKip848(example: Example): Example {
  return { ...example, build: async () => ['env', 'KAFKA_GROUP_PROTOCOL=consumer', ...(await example.build())] }
}
