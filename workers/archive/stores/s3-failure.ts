/**
 * Says why a request to a bucket failed, what the operator can do, and whether another attempt may help.
 * Runs on: the archive worker. Touches: nothing.
 */
import type { IncomingHttpHeaders } from 'node:http'
import { isRegion } from '#core/archive/archive-url.js'
import type { ErrorDocument } from './s3-xml.js'

/**
 * A `stalled` request is repeated however long it took. A `denied` one is against the bucket's rules, and a `locked`
 * one against its retention lock.
 */
type Retry = 'never' | 'denied' | 'locked' | 'later' | 'reset' | 'stalled'

/** The failure of one attempt. SETTING in the remedy stands for the name of the setting. */
export class S3Failure extends Error {
  readonly remedy: string
  readonly retry: Retry

  constructor(what: string, remedy: string, retry: Retry = 'never') {
    super(what)
    this.remedy = remedy
    this.retry = retry
  }
}

export interface Refusal {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly document: ErrorDocument | undefined
  /** The IAM actions that the request needs. */
  readonly rights: string
  /** The region that the request was signed for. */
  readonly region: string
}

export const checkStore = 'Check the store, and the network between it and the broker.'
export const checkEndpoint = "Check the endpoint in SETTING: it must be the store's S3 port, with the right scheme."
const checkKeys = 'Check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN, and restart the broker.'
const checkKms = 'Check that key, and grant the keys kms:GenerateDataKey and kms:Decrypt on it.'

type Row = readonly [codes: RegExp, what: string, remedy: string, retry?: Retry]

const throttled: Row = [
  /^(SlowDown\w*|Throttling\w*|TooManyRequests\w*|RequestLimitExceeded)$/,
  'the store is throttling requests',
  "If this lasts, raise the store's limits, or raise archiveIntervalMs.",
  'later',
]
const full: Row = [/Quota|StorageFull|InsufficientStorage/, 'the store is full', 'Add space there, or raise its quota.']
const failed: Row = [
  /^(InternalError|ServiceUnavailable|RequestTimeout|OperationAborted|TemporaryRedirect)$/,
  'the store failed',
  checkStore,
  'later',
]
const refusals: readonly Row[] = [
  throttled,
  full,
  failed,
  [/^(NoSuchBucket|InvalidBucketName)$/, 'the bucket does not exist', 'Create it, or correct its name in SETTING.'],
  [/^InvalidAccessKeyId$/, "the store doesn't know the access key", checkKeys],
  [/^SignatureDoesNotMatch$/, 'the secret key is wrong, or a proxy changed the request', checkKeys],
  [/^(ExpiredToken|InvalidToken|TokenRefreshRequired)$/, 'the session token is expired or not valid', checkKeys],
  [/^RequestTimeTooSkewed$/, "the broker's clock differs too much from the store's", 'Synchronize both clocks.'],
  [/^(BadDigest|IncompleteBody)$/, 'the upload was damaged on its way', checkStore, 'later'],
  [/^KMS\./, "the bucket's KMS key can't be used", checkKms],
  [
    /^InvalidObjectState$/,
    "the object is in a storage class that can't be read at once",
    'Restore it in the store, and remove the lifecycle rule that moved it.',
  ],
]

export function refusalFailure({ status, headers, document, rights, region }: Refusal): S3Failure {
  const code = document?.code ?? ''
  const details = [`status ${status}`, code.slice(0, 80), document?.message ?? ''].filter((text) => text !== '')
  const failure = (what: string, remedy: string, retry?: Retry): S3Failure =>
    new S3Failure(`${what} (${details.join(', ')})`, remedy, retry)
  const realRegion = String(headers['x-amz-bucket-region'] ?? document?.region ?? '')
  if ((status === 301 || status === 400) && isRegion(realRegion) && realRegion !== region) {
    return failure(`the bucket is in ${realRegion}, not in ${region}`, `Write region=${realRegion} in SETTING.`)
  }
  if (/^(PermanentRedirect|IllegalLocationConstraintException)$/.test(code)) {
    return failure(`the bucket is not in ${region}`, "Write the bucket's region in SETTING.")
  }
  const row = refusals.find(([codes]) => codes.test(code)) ?? rowOfStatus(status)
  if (row !== undefined) return failure(row[1], row[2], row[3])
  if (document === undefined) return failure("the server doesn't answer like S3", checkEndpoint)
  if (/retention|locked|object ?lock|hold|worm/i.test(`${code} ${document.message}`)) {
    return failure(
      "the bucket's retention lock protects it",
      'It can be replaced or deleted when the lock ends.',
      'locked',
    )
  }
  if (/\bkms:/.test(document.message)) return failure('access to the KMS key is denied', checkKms)
  if (status === 401 || status === 403)
    return failure('access is denied', `Check the keys, and grant them ${rights}.`, 'denied')
  const retry = [405, 409, 412, 501].includes(status) ? 'denied' : 'never'
  return failure('the store refused the request', "Check SETTING and the bucket's settings.", retry)
}

function rowOfStatus(status: number): Row | undefined {
  if (status === 429) return throttled
  if (status === 507) return full
  return status === 408 || (status >= 500 && status !== 501) ? failed : undefined
}

/** Describes an error of the socket, of DNS or of TLS. */
export function networkFailure(error: NodeJS.ErrnoException, host: string): S3Failure {
  const { code = '', message } = error
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') {
    const remedy = "Check the endpoint and the region in SETTING, and this machine's DNS."
    return new S3Failure(`the host ${host} is unknown (${code})`, remedy, code === 'EAI_AGAIN' ? 'later' : 'never')
  }
  if (/CERT|UNABLE_TO_VERIFY|INVALID_CA/.test(code)) {
    const remedy =
      code === 'ERR_TLS_CERT_ALTNAME_INVALID'
        ? 'Use a name from the certificate as the endpoint in SETTING, with addressing=path.'
        : 'Renew it if it has expired. For a private authority, set NODE_EXTRA_CA_CERTS to its certificate file.'
    return new S3Failure(`the certificate of ${host} is not trusted: ${message} (${code})`, remedy)
  }
  if (code === 'EPROTO' || code.startsWith('ERR_SSL')) {
    return new S3Failure(`the TLS handshake with ${host} failed (${code})`, checkEndpoint)
  }
  if (code.startsWith('HPE_')) return new S3Failure(`${host} doesn't answer in HTTP (${code})`, checkEndpoint)
  if (code === 'ERR_INVALID_CHAR') return new S3Failure('the access key or token has an invalid character', checkKeys)
  if (code === 'ECONNREFUSED') {
    return new S3Failure(`${host} refuses connections`, 'Start the store, or correct the endpoint in SETTING.', 'later')
  }
  if (code === 'ECONNRESET' || code === 'EPIPE') {
    return new S3Failure(`${host} closed the connection before its response was complete`, checkStore, 'reset')
  }
  return new S3Failure(`${host} can't be reached (${code || message})`, checkStore, 'later')
}
