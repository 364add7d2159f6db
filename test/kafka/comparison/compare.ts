/**
 * Plays every script to a broker, and finds where two brokers' answers differ.
 * Runs on: the test process. Touches: the brokers.
 */
import * as groupScripts from './group-scripts.js'
import * as operatorScripts from './operator-scripts.js'
import { type Broker, Player, type Round, type Script, type Transcript } from './player.js'
import * as recordScripts from './record-scripts.js'
import * as shareScripts from './share-scripts.js'
import * as topicScripts from './topic-scripts.js'
import * as transactionScripts from './transaction-scripts.js'

const { consumerGroups, ...otherGroupScripts } = groupScripts
const { newTransactions, transactionalOffsets, ...otherTransactionScripts } = transactionScripts

/**
 * The scripts of a wave run side by side. A change of any topic makes a KIP-848 group "Assigning" for a moment.
 * Kafka verifies the transactional writes that arrive together in one request, and picks the error codes of all by the
 * version of the first. So each wave has one script with such writes.
 */
export const waves: readonly Readonly<Record<string, Script>>[] = [
  { ...recordScripts, ...topicScripts, ...operatorScripts, ...otherGroupScripts, ...otherTransactionScripts },
  { newTransactions },
  { transactionalOffsets },
  { consumerGroups },
]

/** These take longer, and their requests have few versions. So only some rounds have them. */
export const shareWave: Readonly<Record<string, Script>> = { ...shareScripts }

export async function play(broker: Broker, round: Round, name: string, script: Script): Promise<Transcript> {
  const player = new Player(broker, round, name)
  try {
    // Kafka creates the topics of its coordinators at the first such request.
    for (const keyType of [0, 1]) await player.send('FindCoordinator', { keyType, coordinatorKeys: [name] })
    await script(player)
    return player.transcript
  } finally {
    player.close()
  }
}

/** Lines such as `Fetch (empty) v12 sessionId: Kafka 7, StreamBus 0`. What follows from another line is left out. */
export function differencesOf(kafka: Transcript, ours: Transcript): string[] {
  return Object.keys({ ...kafka, ...ours }).flatMap((step) => {
    const [theirs, own] = [kafka[step], ours[step]]
    if (theirs === undefined || own === undefined) return [`${step} was played to one broker only`]
    const isClosed = 'connection' in theirs.fields || 'connection' in own.fields
    const paths = isClosed ? ['connection'] : Object.keys({ ...theirs.fields, ...own.fields })
    const differing = paths.filter((path) => theirs.fields[path] !== own.fields[path])
    const follows = (path: string) => differing.some((cause) => cause !== path && isWithin(path, scopeOf(cause)))
    const isRefused = (path: string) =>
      paths.some(
        (code) => code !== path && isCode(code) && own.fields[code] !== 'NONE' && isWithin(path, scopeOf(code)),
      )
    const lineOf = (path: string): string => {
      const values = `Kafka ${theirs.fields[path] ?? 'none'}, StreamBus ${own.fields[path] ?? 'none'}`
      return `${step} v${own.version} ${path}${isRefused(path) ? ' beside an error' : ''}: ${values}`
    }
    return differing.filter((path) => !follows(path)).map(lineOf)
  })
}

const isCode = (path: string): boolean => /(^|\.)errorCode$/.test(path)

/** An error code speaks for the whole object that holds it. */
const scopeOf = (path: string): string => path.replace(/(^|\.)errorCode$/, '')

const isWithin = (path: string, scope: string): boolean =>
  scope === '' || path.startsWith(`${scope}.`) || path.startsWith(`${scope}[`)
