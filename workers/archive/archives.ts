/**
 * The archives that one broker reads: its own with the noted point, the other region's, and any that a restore names.
 * Runs on: the archive worker. Touches: the stores.
 */
import type { Reservation, StoredCatalog } from '#core/archive/catalog.js'
import type { ObjectStore } from '#core/archive/object-store.js'
import { quoted } from '#core/base/text/shell-words.js'
import type { ArchiveHost } from './host.js'
import { refusal } from './refusal.js'
import { Repository } from './repository.js'

/** Where a restore or a standby reads. `staged` is the part of the own store with a standby's copies. */
export type Place = 'own' | 'peer' | 'staged' | { readonly url: string }

export class Archives {
  /** Its remembered catalog is the noted one. Use `at` for others. */
  readonly own: Repository
  /** Whether this broker has read a point of the other region. */
  hasSeenPeer = false
  /** Those of the other region's point that this broker has read last. */
  peerReservations: readonly Reservation[] | undefined
  private readonly host: ArchiveHost
  private readonly others = new Map<string, Repository>()

  constructor(host: ArchiveHost) {
    this.host = host
    this.own = new Repository(host.openStore(host.config.archiveUrl, 'archiveUrl'), host.key)
  }

  async noted(): Promise<StoredCatalog | undefined> {
    const point = this.host.image().archive?.point
    return point && this.own.catalog(point.name)
  }

  at(place: Place): Repository {
    const name = typeof place === 'string' ? place : `from ${place.url}`
    let repository = this.others.get(name)
    if (repository !== undefined) return repository
    for (const known of this.others.keys()) if (known.includes(' ') && name.includes(' ')) this.others.delete(known)
    this.others.set(name, (repository = new Repository(this.storeAt(place), this.host.key)))
    repository.objects.readsWholePacks = place === 'staged'
    if (typeof place !== 'string') repository.listCommand = `\`streambus backup list --from ${quoted(place.url)}\``
    return repository
  }

  private storeAt(place: Place): ObjectStore {
    const { host } = this
    if (place === 'own') return this.own.objects.store
    if (place === 'staged') return below(this.own.objects.store, 'staged/')
    if (place !== 'peer') return host.openStore(place.url, '--from')
    if (host.config.peerArchiveUrl !== '') return host.openStore(host.config.peerArchiveUrl, 'peerArchiveUrl')
    const remedy = "Set it to the other region's archiveUrl on every broker, and restart them"
    throw refusal(`broker ${host.config.brokerId} has no peerArchiveUrl`, remedy)
  }
}

function below(store: ObjectStore, prefix: string): ObjectStore {
  return {
    url: `${prefix} of ${store.url}`,
    put: (key, ...rest) => store.put(prefix + key, ...rest),
    get: (key, ...rest) => store.get(prefix + key, ...rest),
    delete: (key) => store.delete(prefix + key),
    async *list(folder) {
      for await (const key of store.list(prefix + folder)) yield key.slice(prefix.length)
    },
  }
}
