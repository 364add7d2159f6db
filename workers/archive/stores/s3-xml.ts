/**
 * Reads the XML documents of S3 that we need: an error, and a page of keys or of versions.
 * Runs on: the archive worker. Touches: nothing.
 */
import { XMLParser } from 'fast-xml-parser'
import type { ObjectVersion } from '#core/archive/object-store.js'

export interface ErrorDocument {
  readonly code: string
  readonly message: string
  /** The bucket's real region, if the request named another. */
  readonly region: string | undefined
}

export interface ListPage {
  readonly keys: readonly string[]
  readonly isTruncated: boolean
  readonly nextToken: string | undefined
}

export interface VersionPage {
  readonly versions: readonly ObjectVersion[]
  /** Undefined on the last page. */
  readonly next: { readonly key: string; readonly id: string } | undefined
}

type Texts = Readonly<Partial<Record<string, string>>>
type Root = Texts & Readonly<Partial<Record<'Contents' | 'Version' | 'DeleteMarker', readonly Texts[]>>>

const parser = new XMLParser({
  // A key may look like a number, or begin with a space.
  parseTagValue: false,
  trimValues: false,
  // Numeric references such as &#43; are decoded only with this option.
  htmlEntities: true,
  isArray: (name) => name === 'Contents' || name === 'Version' || name === 'DeleteMarker',
})
const maxErrorBytes = 65_536

/** Returns undefined if `body` is something else. S3 may send white space first, to keep the connection open. */
export function errorDocumentOf(body: Buffer): ErrorDocument | undefined {
  const root = rootOf(body.toString('utf8', 0, maxErrorBytes), 'Error')
  if (typeof root?.Code !== 'string') return undefined
  return { code: root.Code, message: typeof root.Message === 'string' ? root.Message : '', region: root.Region }
}

export function listPageOf(body: Buffer): ListPage | 'incomplete' | 'foreign' {
  const root = listingOf(body, 'ListBucketResult')
  if (typeof root === 'string') return root
  return {
    keys: (root.Contents ?? []).map(({ Key = '' }) => Key),
    isTruncated: root.IsTruncated?.trim() === 'true',
    nextToken: root.NextContinuationToken || undefined,
  }
}

export function versionPageOf(body: Buffer): VersionPage | 'incomplete' | 'foreign' {
  const root = listingOf(body, 'ListVersionsResult')
  if (typeof root === 'string') return root
  const versions = (['Version', 'DeleteMarker'] as const).flatMap((kind) =>
    (root[kind] ?? []).map(({ Key: key = '', VersionId: id = '', IsLatest }) => {
      return { key, id, isLatest: IsLatest?.trim() === 'true', isMarker: kind === 'DeleteMarker' }
    }),
  )
  const next = { key: root.NextKeyMarker ?? '', id: root.NextVersionIdMarker ?? '' }
  return { versions, next: root.IsTruncated?.trim() === 'true' ? next : undefined }
}

/** A listing with status 200 may still be cut off, and the parser accepts elements that are never closed. */
function listingOf(body: Buffer, name: string): Root | 'incomplete' | 'foreign' {
  const xml = body.toString('utf8').trim()
  if (xml.endsWith(`</${name}>`)) return rootOf(xml, name) ?? 'foreign'
  return xml === '' || xml.includes(`<${name}`) ? 'incomplete' : 'foreign'
}

function rootOf(xml: string, name: string): Root | undefined {
  try {
    const root: unknown = xml.includes(`<${name}`) ? parser.parse(xml)[name] : undefined
    // An element without children is a string.
    return typeof root === 'string' ? {} : (root as Root | undefined)
  } catch {
    return undefined
  }
}
