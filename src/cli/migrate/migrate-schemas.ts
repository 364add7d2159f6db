/**
 * `migrate --registry`: compares or copies the schemas, in the direction of the migration.
 * Runs on: main. Touches: both registries, the file of --kafka-config, stderr.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { startProgress } from '#src/terminal/progress.js'
import { propertiesOf } from '#src/tools/migrate/kafka/client-config.js'
import { RegistryHttp } from '#src/tools/registry/registry-http.js'
import { RegistryImport } from '#src/tools/registry/registry-import.js'
import type { Invocation } from '../environment.js'
import { countOf, notice } from '../output.js'
import { ownRegistry } from '../schemas/own-registry.js'
import { readGiven } from '../target.js'
import type { RouteOptions } from './with-route.js'

const maxProblems = 20

/** Throws if a schema differs or can't be copied. With `verify`, it also throws if one is missing. */
export async function migrateSchemas(
  invocation: Invocation,
  options: RouteOptions,
  step: 'plan' | 'copy' | 'verify',
): Promise<void> {
  if (options.registry === undefined) return
  const [other, own] = [otherRegistry(options.registry, options.kafkaConfig), await ownRegistry(invocation)]
  const way = step === 'copy' ? step : 'compare'
  const isInward = options.to === undefined
  const job = new RegistryImport(isInward ? other : own, isInward ? own : other, way, isInward)
  const subjects = await job.subjects()
  notice(invocation, `Comparing the schemas of ${countOf(subjects.length, 'subject')} ...`)
  const bar = await startProgress({ title: 'Schemas', total: subjects.length, unit: 'subjects' })
  await job.run(subjects, (done) => bar.update(done)).finally(() => bar.end())
  const { problems, otherGuids, missingCount, versionCount } = job
  for (const problem of [...problems, ...otherGuids].slice(0, maxProblems)) notice(invocation, problem)
  if (problems.length > 0)
    throw new StreamBusError('MIGRATION_FAILED', `the schemas have ${countOf(problems.length, 'problem')}`, {
      remedy: 'See "Moving from another registry" in docs/using/schemas.md.',
    })
  if (step === 'verify' && missingCount > 0)
    throw new StreamBusError('MIGRATION_FAILED', `the target's registry lacks ${countOf(missingCount, 'version')}`, {
      remedy: 'Run "migrate copy" or "migrate finish" with --registry.',
    })
  if (otherGuids.length > 0) {
    const what = `the target has another GUID for ${countOf(otherGuids.length, 'version')}`
    const remedy = step === 'verify' ? 'Run "migrate copy" with --registry.' : 'Delete those versions with --permanent.'
    if (isInward && step !== 'plan') throw new StreamBusError('MIGRATION_FAILED', what, { remedy })
    const effect = isInward ? 'The copy sets them.' : "Records with a GUID in a header can't be decoded there."
    notice(invocation, `Schemas: ${what}. ${effect}`)
  }
  const all = `${countOf(versionCount, 'version')} in ${countOf(subjects.length, 'subject')}`
  notice(invocation, `Schemas: ${all}, ${missingCount} ${step === 'copy' ? 'newly copied' : 'to be copied'}.`)
}

function otherRegistry(url: string, configFile: string | undefined): RegistryHttp {
  // A password in the address would show in the list of processes, and in the commands that we print.
  if (!/^https?:\/\/[^@]+$/.test(url) || !URL.canParse(url)) {
    const remedy =
      'Use an address such as http://registry:8081. Put basic.auth.user.info=NAME:PASSWORD in --kafka-config.'
    throw new StreamBusError('USAGE', `--registry is "${url.replace(/[^/]*:.*@/, '...@')}"`, { remedy })
  }
  const properties = propertiesOf(configFile === undefined ? '' : readGiven('--kafka-config', configFile))
  const auth = properties.get('basic.auth.user.info') ?? properties.get('schema.registry.basic.auth.user.info')
  const headers = auth ? { authorization: `Basic ${Buffer.from(auth).toString('base64')}` } : {}
  return new RegistryHttp({ url, headers })
}
