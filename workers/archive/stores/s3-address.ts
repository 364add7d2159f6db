/**
 * Decides which server a bucket's requests go to, and for which region they are signed.
 * Runs on: the archive worker. Touches: nothing.
 */
import { type BucketLocation, type Endpoint, isRegion } from '#core/archive/archive-url.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Environment } from './s3-credentials.js'

/** Its `path` leads to the bucket, and has no slash at the end. */
export interface BucketAddress extends Endpoint {
  readonly region: string
}

/** Throws INVALID_CONFIG for a bad region in the environment. */
export function addressOf(location: BucketLocation, environment: Environment): BucketAddress {
  const { bucket, addressing } = location
  const region = location.region ?? regionOf(environment)
  const hostname = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`
  const endpoint: Endpoint = location.endpoint ?? { protocol: 'https', hostname, port: 443, path: '' }
  if (addressing === 'virtual') return { ...endpoint, hostname: `${bucket}.${endpoint.hostname}`, region }
  return { ...endpoint, path: `${endpoint.path}/${bucket}`, region }
}

function regionOf(environment: Environment): string {
  for (const name of ['AWS_REGION', 'AWS_DEFAULT_REGION']) {
    const region = environment[name]?.trim() ?? ''
    if (isRegion(region)) return region
    if (region === '') continue
    throw new StreamBusError('INVALID_CONFIG', `${name} is ${JSON.stringify(region)}, which is not a valid region`, {
      remedy: 'Use a name such as eu-west-1.',
    })
  }
  return 'us-east-1'
}
