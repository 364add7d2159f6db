/**
 * The part of the metadata that belongs to the archive. A cluster that never had `archiveUrl` has none.
 * Runs on: every thread. Touches: nothing.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { TopicAccessState } from '#core/base/config/topic-config.js'

export interface PointRef {
  readonly archiveId: Uuid
  /** After `backup start-over`: the id of the first archive, by which the other region knows this one. */
  readonly regionId?: Uuid | undefined
  readonly era: number
  readonly number: number
  /** The key of its object. */
  readonly name: string
  readonly timeMs: number
  readonly isWhole: boolean
  /** The time of the newest whole point up to this one. */
  readonly wholeMs?: number | undefined
}

export interface RestoreJob {
  /** The URL of another archive. Absent for the cluster's own. */
  readonly from?: string | undefined
  readonly point: PointRef
  /** Absent: all topics. */
  readonly topics?: readonly string[] | undefined
  readonly as?: string | undefined
  /** Topics that come from later points. They are restored afterwards, in this order. */
  readonly later?: readonly { readonly number: number; readonly topics: readonly string[] }[] | undefined
  /** A name such as orders:retention.ms applies to that topic only. */
  readonly configs?: Readonly<Record<string, string>> | undefined
  /** Whether topics with the same names may be deleted. */
  readonly replace: boolean
  /** Until they are restored: the object of the point with the users, ACLs, quotas and settings. */
  readonly rows?: { readonly point: string; readonly isTakeOver: boolean } | undefined
  /** Set once all topics exist. One that is missing afterwards was deleted by an operator. */
  readonly isCreated?: boolean
}

export interface RegionImage {
  readonly role: 'primary' | 'standby' | 'fenced'
  readonly term: number
  /** The id of the other region's archive. */
  readonly peerId?: Uuid | undefined
  readonly change?: 'switch' | 'promote' | undefined
  /** The promotion may lose records, so the other region may still take writes. */
  readonly isForced?: boolean | undefined
  /** The promotion is that of a fenced cluster, so the other region may have leapt already. */
  readonly wasFenced?: boolean | undefined
  /**
   * Why it is fenced, unless for a switch or the other region's promotion. `new`: it has never had a role, and would be
   * a second primary. `ousted`: another cluster has taken over its archive.
   */
  readonly cause?: 'new' | 'ousted' | undefined
  /** After a takeover: the name under which the old cluster's last point is kept, for its unsent records. */
  readonly unsentName?: string | undefined
  /**
   * On a standby: the whole point that a promotion would finish. This region's store has all that it needs. It is a
   * point of the other region, or the last one of this region after a switch.
   */
  readonly staged?: (PointRef & { readonly isOwn?: boolean }) | undefined
  /** On a standby: the primary asks for logins and this cluster doesn't, so its topics are closed to readers. */
  readonly isHidden?: boolean | undefined
  /** On a standby: its first copy may have reached this point, so no earlier one may be staged. */
  readonly firstPoint?: number | undefined
  /** On a promoted cluster: the point of the other region at which the two histories part. */
  readonly fork?: { readonly number: number; readonly isLossy: boolean } | undefined
}

/** What the archivist is to do. */
export interface ArchivePlan {
  readonly restore?: RestoreJob | undefined
  readonly region?: RegionImage | undefined
}

export interface ArchiveImage extends ArchivePlan {
  /** Rises with each new plan. It fences the commands of an archivist that works on an earlier one. */
  readonly revision: number
  /** The noted point. Nobody trims, compacts or sweeps by a point before it is noted here. */
  readonly point?: PointRef | undefined
  /** Lower ids may belong to producers of the cluster that this one has replaced. */
  readonly producerIdFloor?: number | undefined
}

export interface TopicArchive {
  /** `deleting`: closed to writes until a point has all its records. */
  readonly state?: 'restoring' | 'deleting' | undefined
  /** While it is restored: its id in the point. */
  readonly sourceId?: Uuid | undefined
  /** While it is restored from the cluster's own archive, whose chunks it shares. */
  readonly isAdopting?: boolean | undefined
  /** Topics with the same lineage have the same records at the same offsets. By default it is the topic's id. */
  readonly lineage?: Uuid | undefined
  /** The number of the other region's point from which a standby created the topic. */
  readonly since?: number | undefined
  /** How many restores have lost records of it. The offsets of its streams change with this count. */
  readonly losses?: number | undefined
  /** Of a tiered topic, by partition: where the log begins for clients. -1 or absent until the archivist has set it. */
  readonly starts?: readonly number[] | undefined
}

const firstRegion: RegionImage = { role: 'primary', term: 0 }

export function regionOf({ archive }: { readonly archive?: ArchiveImage | undefined }): RegionImage {
  return archive?.region ?? firstRegion
}

export function accessOf(
  image: { readonly archive?: ArchiveImage | undefined },
  { archive, isInternal }: { readonly archive?: TopicArchive | undefined; readonly isInternal?: boolean },
): TopicAccessState {
  const { role, isHidden } = regionOf(image)
  if (isInternal === true) return 'open'
  return archive?.state ?? (role === 'primary' ? 'open' : isHidden === true ? 'restoring' : role)
}
