/**
 * An object store in a bucket that speaks S3: PutObject, GetObject, DeleteObject, ListObjectsV2 and ListObjectVersions.
 * Runs on: the archive worker. Touches: the bucket, below its prefix.
 */
import { createHash } from 'node:crypto'
import type { Lease } from '#core/base/bytes/lease.js'
import type { BucketLocation } from '#core/archive/archive-url.js'
import type { ByteRange, ObjectStore, ObjectVersion, StoreVersions } from '#core/archive/object-store.js'
import { refused, S3Client, type S3Options, type S3Response } from './s3-client.js'
import { checkEndpoint, checkStore, S3Failure } from './s3-failure.js'
import { type ListPage, listPageOf, type VersionPage, versionPageOf } from './s3-xml.js'
import { checkKey, checkPrefix, isKey, sizeOf, unavailable } from './store-rules.js'

export class S3Store implements ObjectStore {
  readonly url: string
  readonly versions: StoreVersions = {
    isOn: () => this.client.isVersioned,
    list: () => this.listVersions(),
    delete: ({ key, id }) => this.remove(key, `?versionId=${encoded(id)}`, 's3:DeleteObjectVersion'),
  }
  private readonly prefix: string
  private readonly encryption: Readonly<Record<string, string>>
  private readonly client: S3Client

  constructor(location: BucketLocation, options: S3Options) {
    const { sse, sseKmsId } = location
    this.prefix = location.prefix
    this.encryption = {
      ...(sse !== undefined && { 'X-Amz-Server-Side-Encryption': sse }),
      ...(sseKmsId !== undefined && { 'X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id': sseKmsId }),
    }
    this.client = new S3Client(location, options)
    this.url = this.client.url
  }

  async put(key: string, parts: readonly Uint8Array[]): Promise<void> {
    const path = this.pathOf(key)
    // Some stores ignore a signed SHA-256, but all check Content-MD5. The signature covers that header.
    const md5 = createHash('md5')
    for (const part of parts) md5.update(part)
    await this.client.call({
      what: `write ${key}`,
      rights: "s3:PutObject. If the bucket's policy demands encryption, add sse=AES256 or sse=aws:kms to SETTING",
      method: 'PUT',
      path,
      headers: {
        'Content-Length': sizeOf(parts),
        'Content-MD5': md5.digest('base64'),
        'Content-Type': 'application/octet-stream',
        'X-Amz-Content-Sha256': 'UNSIGNED-PAYLOAD',
        ...this.encryption,
      },
      parts,
      // Without an ETag, this may be a web server that answers 200 to everything.
      read: ({ status, headers }) => (status < 300 && headers.etag !== undefined ? undefined : refused),
    })
  }

  async get(key: string, range?: ByteRange, lease?: Lease): Promise<Uint8Array | undefined> {
    // HTTP has no empty range, so that asks for one byte.
    const bytes = range && `bytes=${range.position}-${range.position + Math.max(1, range.sizeBytes) - 1}`
    return this.client.call({
      what: `read ${key}`,
      rights: 's3:GetObject, and s3:ListBucket, without which S3 reports a missing object as denied',
      method: 'GET',
      path: this.pathOf(key),
      headers: bytes === undefined ? {} : { Range: bytes },
      lease,
      read: (response) => (isMissing(response) ? undefined : objectOf(response, range)),
    })
  }

  delete(key: string): Promise<void> {
    return this.remove(key, '', 's3:DeleteObject')
  }

  private async remove(key: string, query: string, rights: string): Promise<void> {
    await this.client.call({
      what: `delete ${key}`,
      rights,
      method: 'DELETE',
      path: this.pathOf(key) + query,
      read: (response) => {
        const isDone = response.status === 204 || (response.status === 200 && response.body.length === 0)
        return isDone || isMissing(response) || response.error?.code === 'NoSuchVersion' ? undefined : refused
      },
    })
  }

  private async *listVersions(): AsyncIterable<ObjectVersion> {
    let after = ''
    do {
      const page: VersionPage = await this.client.call({
        what: 'list versions',
        rights: 's3:ListBucketVersions',
        method: 'GET',
        path: `?versions=&prefix=${encoded(this.prefix)}${after}`,
        read: ({ status, body }) => {
          const read = status === 200 ? versionPageOf(body) : undefined
          if (read === 'incomplete') throw new S3Failure('the listing ends in the middle', checkStore, 'later')
          if (read === 'foreign') throw new S3Failure("the store doesn't list versions", 'Delete them there.', 'denied')
          return read ?? refused
        },
      })
      // Some stores list all markers before all versions.
      for (const version of [...page.versions].sort((one, other) => compareKeys(one.key, other.key))) {
        const key = version.key.slice(this.prefix.length)
        if (version.key.startsWith(this.prefix) && isKey(key) && version.id !== '') yield { ...version, key }
      }
      const { next } = page
      const query = next && `&key-marker=${encoded(next.key)}${next.id && `&version-id-marker=${encoded(next.id)}`}`
      if (query === after) throw unavailable(`${this.url} doesn't continue its listing of versions`, checkStore)
      after = query ?? ''
    } while (after !== '')
  }

  async *list(prefix: string): AsyncIterable<string> {
    checkPrefix(prefix)
    const fullPrefix = this.prefix + prefix
    const firstPath = `?list-type=2&prefix=${encoded(fullPrefix)}`
    let token: string | undefined
    do {
      const usedToken = token
      const page: ListPage = await this.client.call({
        what: `list ${prefix || 'objects'}`,
        rights: 's3:ListBucket',
        method: 'GET',
        path: token === undefined ? firstPath : `${firstPath}&continuation-token=${encoded(token)}`,
        read: (response) => pageOf(response, usedToken),
      })
      for (const fullKey of page.keys) {
        const key = fullKey.slice(this.prefix.length)
        // Consoles create empty objects that stand for folders. Their names end with a slash.
        if (fullKey.startsWith(fullPrefix) && isKey(key)) yield key
      }
      // A page may be short or even empty, and still have a successor.
      token = page.isTruncated ? page.nextToken : undefined
    } while (token !== undefined)
  }

  private pathOf(key: string): string {
    checkKey(key)
    return `/${(this.prefix + key).split('/').map(encoded).join('/')}`
  }
}

/** Encodes exactly as the signature does, so that the server has nothing to normalize. */
function encoded(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`)
}

function compareKeys(one: string, other: string): number {
  return Number(one > other) - Number(one < other)
}

/** Any other 404 means a missing bucket or a wrong server, which must never pass for an empty archive. */
function isMissing({ status, error }: S3Response): boolean {
  return status === 404 && error?.code === 'NoSuchKey'
}

function objectOf({ status, headers, body }: S3Response, range: ByteRange | undefined): Uint8Array | typeof refused {
  if (range !== undefined && status === 416) return new Uint8Array(0)
  const isFromS3 = headers.etag !== undefined || headers['x-amz-request-id'] !== undefined
  if (!isFromS3 || (status !== 200 && status !== 206)) return refused
  if (range === undefined) return status === 200 ? body : refused
  const { position, sizeBytes } = range
  const contentRange = headers['content-range']
  // A store may ignore the range, and send everything. The copy lets go of the rest.
  if (status === 200 && contentRange === undefined) return new Uint8Array(body.subarray(position, position + sizeBytes))
  // Some stores send just the range, but with status 200.
  const [, first, last, total] = /^bytes (\d+)-(\d+)\/(\d+|\*)$/.exec(contentRange ?? '') ?? []
  const end = position + body.length
  const isComplete = body.length >= sizeBytes || total === '*' || end === Number(total)
  if (Number(first) !== position || Number(last) !== end - 1 || !isComplete) {
    throw new S3Failure(`the store sent another range than ${sizeBytes} bytes from ${position}`, checkStore, 'later')
  }
  return body.subarray(0, sizeBytes)
}

function pageOf({ status, body }: S3Response, usedToken: string | undefined): ListPage | typeof refused {
  const page = status === 200 ? listPageOf(body) : 'foreign'
  if (page === 'foreign') return refused
  if (page === 'incomplete') throw new S3Failure('the listing ends in the middle', checkStore, 'later')
  if (page.isTruncated && (page.nextToken === undefined || page.nextToken === usedToken)) {
    throw new S3Failure("the store doesn't continue its listing as ListObjectsV2 does", checkEndpoint)
  }
  return page
}
