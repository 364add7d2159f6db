/**
 * Asks a broker as the console does: any message of the protocol table, over the connection of a client.
 * Runs on: the test process.
 */
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { Api, type ApiName, codecs } from '#core/wire/protocol/codecs.generated.js'
import type { Client } from '#src/client/index.js'
import type { Connection } from '#src/client/connection.js'
import { until } from './until.js'

type Codecs = typeof codecs
type RequestOf<Name extends ApiName> = Codecs[Name]['request'] extends { read: (reader: ByteReader) => infer Request }
  ? Request
  : never
type ResponseOf<Name extends ApiName> = Codecs[Name]['response'] extends {
  read: (reader: ByteReader) => infer Response
}
  ? Response
  : never

export function askBroker<Name extends ApiName>(
  client: Client,
  name: Name,
  request: RequestOf<Name>,
): Promise<ResponseOf<Name>> {
  const { connection } = client as unknown as { readonly connection: Connection }
  const codec = codecs[name] as unknown as {
    readonly request: { write(writer: ByteWriter, request: RequestOf<Name>): void }
    readonly response: { read(reader: ByteReader): ResponseOf<Name> }
  }
  return connection.request({
    api: Api[name],
    write: (writer) => codec.request.write(writer, request),
    read: (reader) => codec.response.read(reader),
    isRepeatable: true,
  })
}

/** A list leaves out a broker that is slow to answer, so this waits for one that lacks exactly `missingBrokers`. */
export function findConnections(client: Client, query: string, missingBrokers: readonly number[] = []) {
  return until(`a list of connections that lacks only the brokers [${missingBrokers}]`, async () => {
    const found = await askBroker(client, 'FindConnections', { query, onlySlow: false, skip: 0, limit: 100 })
    return found.missingBrokers.join() === missingBrokers.join() && found.items
  })
}
