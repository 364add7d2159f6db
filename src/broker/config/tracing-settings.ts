/**
 * Checks the two URLs of tracing. Either may hold a secret, so no message repeats them.
 * Runs on: main, the command line. Touches: nothing.
 */
import type { BrokerConfig, BrokerConfigKey } from '#core/base/config/broker-config.js'
import type { ConfigProblem } from './config-problems.js'

type PlaceOf = (key: BrokerConfigKey) => Pick<ConfigProblem, 'place'>

export function checkTracingSettings(config: BrokerConfig, placeOf: PlaceOf, problems: ConfigProblem[]): void {
  const { tracingEndpoint, tracingLink } = config
  const report = (key: BrokerConfigKey, what: string): void => {
    problems.push({ place: placeOf(key).place, message: `${key} ${what}` })
  }
  if (tracingEndpoint !== '' && !isHttpUrl(tracingEndpoint)) {
    report('tracingEndpoint', 'must be an http or https URL that takes OTLP, such as http://127.0.0.1:4318')
  }
  if (tracingLink === '') return
  if (!isHttpUrl(tracingLink) || !tracingLink.includes('{traceId}')) {
    report('tracingLink', 'must be an http or https URL with {traceId}, such as http://127.0.0.1:16686/trace/{traceId}')
  } else if (new URL(tracingLink).username + new URL(tracingLink).password !== '') {
    report('tracingLink', 'has a user name or password, which every user of the console would see; remove it')
  }
}

/** Adds OTLP's path for traces, unless the endpoint already ends with it. */
export function tracesUrlOf(endpoint: string): string {
  const url = new URL(endpoint)
  url.pathname = url.pathname.replace(/(\/v1\/traces)?\/*$/, '/v1/traces')
  return url.href
}

function isHttpUrl(text: string): boolean {
  return /^https?:\/\//i.test(text) && URL.canParse(text)
}
