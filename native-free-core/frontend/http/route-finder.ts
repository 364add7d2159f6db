/**
 * Finds the routes of a path. Paths are taken as they are: dots and doubled slashes mean nothing special.
 * Runs on: front-end threads. Touches: nothing.
 */
import { percentDecoded } from '../validation/fields.js'
import type { Route } from './route.js'

export const parameterPattern = /\{(\w+)(\*?)\}/g

interface Resource {
  readonly pattern: RegExp
  readonly names: readonly string[]
  readonly byMethod: Map<string, Route>
}

export interface Found {
  readonly byMethod: ReadonlyMap<string, Route>
  readonly params: Readonly<Record<string, string>>
}

export class RouteFinder {
  private readonly resources = new Map<string, Resource>()

  constructor(routes: readonly Route[]) {
    for (const route of routes) {
      const resource = this.resources.get(route.path) ?? resourceOf(route.path)
      this.resources.set(route.path, resource)
      resource.byMethod.set(route.method, route)
      if (route.method === 'GET' && !resource.byMethod.has('HEAD')) resource.byMethod.set('HEAD', route)
    }
  }

  /** Throws INVALID_REQUEST for a parameter that can't be decoded. */
  find(path: string): Found | undefined {
    for (const { pattern, names, byMethod } of this.resources.values()) {
      const match = pattern.exec(path)
      if (match === null) continue
      const params: Record<string, string> = {}
      for (const [index, name] of names.entries()) params[name] = percentDecoded(match[index + 1]!)
      return { byMethod, params }
    }
    return undefined
  }
}

function resourceOf(path: string): Resource {
  const source = path
    .replaceAll('.', '\\.')
    .replace(parameterPattern, (_all, _name, rest) => (rest ? '(.+)' : '([^/]+)'))
  const names = Array.from(path.matchAll(parameterPattern), (match) => match[1]!)
  return { pattern: new RegExp(`^${source}$`, 's'), names, byMethod: new Map() }
}
