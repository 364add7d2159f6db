/**
 * `config convert`: prints a broker's configuration for Kafka's server.properties or variables.
 * Runs on: main. Touches: that file and its env files, stdout, stderr.
 */
import { conversionYaml, fates } from '#src/tools/convert/conversion-yaml.js'
import { convertFile } from '#src/tools/convert/convert-variables.js'
import type { Invocation } from '../environment.js'
import { countOf, printJson, printLine, printStderr } from '../output.js'
import { readSettingsFile } from '../settings-file.js'

export function convertConfig({ isJson }: Invocation, file: string, service: string | undefined): void {
  const conversion = convertFile(file, (path) => readSettingsFile(path, 'latin1'), service)
  const { config, steps, keys } = conversion
  if (isJson) return printJson({ config, steps, keys: Object.fromEntries(keys) })
  printLine(conversionYaml(conversion))
  const counts = fates.map((fate) => `${[...keys.values()].filter((key) => key.fate === fate).length} ${fate}`)
  printStderr(`${countOf(keys.size, 'key')}: ${counts.join(', ')}. Read the comments before you start a broker.`)
}
