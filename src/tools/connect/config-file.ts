/**
 * Reads and checks the file of `connect --config`.
 * Runs on: main. Touches: nothing.
 */
import { parseDocument } from 'yaml'
import { findLookalikeSpace } from '#src/broker/config/config-text.js'
import { checkConfig, configOf } from './check-config.js'
import { failure, isObject } from './connector.js'
import { conversionText, debeziumConfigOf } from './debezium.js'
import type { Config } from './settings.js'

export function configsOf(text: string, path: string): Config[] {
  // Every setting is text, so 007 stays as it is.
  const document = parseDocument(text, { schema: 'failsafe', merge: true })
  const [error] = document.errors
  const file: unknown = error === undefined ? document.toJS() : undefined
  const remedy = 'Put each connector under "connectors:", by its name; see docs/using/connect.md.'
  const debezium = debeziumConfigOf(file, text)
  if (debezium !== undefined) throw failure(`${path} is for Debezium; ${conversionText(debezium)}`, remedy)
  if (error !== undefined) {
    // The parser's own message quotes the line, which may hold a secret.
    const cause = findLookalikeSpace(text)?.message ?? error.code.toLowerCase().replaceAll('_', ' ')
    throw failure(`${path}:${error.linePos?.[0].line}: invalid YAML (${cause})`, 'Correct that line.')
  }
  if (!isObject(file) || !isObject(file['connectors'])) throw failure(`${path} has no connectors`, remedy)
  const unknown = Object.keys(file).find((key) => key !== 'connectors')
  if (unknown !== undefined) throw failure(`${path} has the unknown key "${unknown}"`, remedy)
  const configs = Object.entries(file['connectors']).map(([name, given]) => configOf(name, given))
  for (const config of configs) checkConfig(config, { configs, variables: [], hosts: [] })
  return configs
}
