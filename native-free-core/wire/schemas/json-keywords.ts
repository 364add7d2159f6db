/**
 * Makes the validator read a JSON Schema's keywords as other languages' validators do.
 * Runs on: the schemas worker, clients, browsers. Touches: the schema.
 */
import { isObject } from './schema-json.js'

export function adaptKeywords(schema: { format?: unknown; pattern?: unknown; patternProperties?: unknown }): void {
  // It is an annotation by default, and common libraries write values that a strict check would refuse.
  if (typeof schema.format === 'string') delete schema.format
  if (typeof schema.pattern === 'string') schema.pattern = unicodePattern(schema.pattern)
  if (!isObject(schema.patternProperties)) return
  const entries = Object.entries(schema.patternProperties)
  schema.patternProperties = Object.fromEntries(entries.map(([pattern, one]) => [unicodePattern(pattern), one]))
}

/** Java and Python allow a backslash before any punctuation. JavaScript's Unicode mode doesn't. */
function unicodePattern(pattern: string): string {
  return pattern.replace(/\\(.)/gs, (escape: string, character: string) =>
    /[-_ !"#%&',:;<=>@`~]/.test(character) ? `\\x${character.charCodeAt(0).toString(16)}` : escape,
  )
}
