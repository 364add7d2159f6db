/**
 * Helpers for tests of the stream client: a tokens file whose token signs tickets, and a reader that collects.
 * Runs on: the test process. Touches: the given file.
 */
import { writeFileSync } from 'node:fs'
import { ticketKeyOf } from '#src/client/sign-ticket.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'

export const smallBroker = { port: 0, shards: 1, journalMemoryBytes: 4 << 20 }
export const signers = { app: createToken(), other: createToken() }

export async function writeSigners(file: string, names: (keyof typeof signers)[] = ['app', 'other']): Promise<string> {
  let text = ''
  for (const name of names) {
    const { token, tokenHash } = signers[name]
    text += `- name: ${name}\n  roles: [admin]\n  tokenHash: sha256:${tokenHash}\n`
    text += `  ticketKey: ed25519:${await ticketKeyOf(token)}\n`
  }
  writeFileSync(file, text, { mode: 0o600 })
  return file
}

export async function collect<Item>(source: AsyncIterable<Item>, items: Item[] = []): Promise<Item[]> {
  for await (const item of source) items.push(item)
  return items
}

export const numbers = (count: number): number[] => [...Array(count).keys()]

export function failureOf(work: Promise<unknown>): Promise<string> {
  return work.then(
    () => 'no failure',
    (error: Error) => error.name,
  )
}
