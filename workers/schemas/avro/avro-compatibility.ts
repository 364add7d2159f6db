/**
 * Decides whether one Avro schema can read every value of another.
 * Runs on: the schemas worker. Touches: nothing. Source: "Schema Resolution" in the Avro specification.
 */
import { defaultSymbolOf, matches, matchOf, textOfType, writtenFieldsOf } from '#core/wire/schemas/avro-resolution.js'
import { type AvroType, shortNameOf } from '#core/wire/schemas/avro-schema.js'

/** Other registries don't look at units, and neither does the lenient policy. */
export function* avroProblems(readerRoot: AvroType, writerRoot: AvroType, isLenient: boolean): Generator<string> {
  const seen = new Map<AvroType, Set<AvroType>>()
  const pairs: [AvroType, AvroType, string][] = [[readerRoot, writerRoot, shortNameOf(readerRoot.name)]]
  for (const [wanted, written, path] of pairs) {
    for (const writer of written.kind === 'union' ? written.members : [written]) {
      const reader = matchOf(wanted, writer, isLenient ? matches : undefined)
      if (reader === undefined) yield `${path}: ${textOfType(writer)} can't be read as ${textOfType(wanted)}`
      if (reader === undefined || seen.get(reader)?.has(writer) === true) continue
      seen.set(reader, (seen.get(reader) ?? new Set<AvroType>()).add(writer))
      if (reader.members.length > 0) pairs.push([reader.members[0]!, writer.members[0]!, `${path}[]`])
      const symbols = new Set(reader.symbols)
      const symbol = writer.symbols.find((one) => !symbols.has(one))
      if (symbol !== undefined && defaultSymbolOf(reader) === undefined)
        yield `${path}: the reader's enum has neither the symbol ${symbol} nor a "default"`
      for (const [index, source] of writtenFieldsOf(reader, writer).entries()) {
        const field = reader.fields[index]!
        if (source !== undefined) pairs.push([field.type, source.type, `${path}.${field.name}`])
        else if (field.json['default'] === undefined)
          yield `${path}.${field.name}: the writer lacks this field, so the reader needs a "default" for it`
      }
    }
  }
}
