/**
 * The page's URL, which holds its state, so that a link reproduces the page. It never contains a token.
 * Runs on: browsers. Touches: the address bar, the history of the tab.
 */
import { signal } from '@preact/signals'

export interface Address {
  /** Decoded, without empty parts: `/topics/orders/chart` is topics, orders, chart. */
  readonly path: readonly string[]
  readonly query: URLSearchParams
}

export const address = signal(readAddress())
/** Counts the steps through the tab's history, in either direction. */
export const visits = signal(0)

function readAddress(): Address {
  const path = location.pathname.split('/').filter((part) => part !== '')
  return { path: path.map(decoded), query: new URLSearchParams(location.search) }
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part)
  } catch {
    return part
  }
}

/** `hrefOf(['topics', name, 'messages'], { from: '-15m' })`. Empty values are left out. */
export function hrefOf(path: readonly string[], query: Readonly<Record<string, string>> = {}): string {
  const text = new URLSearchParams(Object.entries(query).filter(([, value]) => value !== '')).toString()
  // A plus separates several topics in one URL, and needs no encoding.
  const parts = path.map((part) => encodeURIComponent(part).replaceAll('%2B', '+'))
  return `/${parts.join('/')}${text === '' ? '' : `?${text}`}`
}

/** Navigates to another page, and adds a history entry. */
export function go(href: string): void {
  history.pushState(null, '', href)
  arrive()
}

function arrive(): void {
  visits.value++
  address.value = readAddress()
}

/** Stores page state, such as a filter, in the URL without adding a history entry. An empty value removes it. */
export function keep(name: string, value: string): void {
  const { path, query } = address.peek()
  const entries = { ...Object.fromEntries(query), [name]: value }
  replace(hrefOf(path, entries))
}

export function replace(href: string): void {
  history.replaceState(null, '', href)
  address.value = readAddress()
}

/** Makes internal links navigate without reloading the page. */
export function followLinks(): void {
  addEventListener('popstate', arrive)
  addEventListener('click', (event) => {
    const link = event.target instanceof Element ? event.target.closest('a') : null
    const isForBrowser = event.ctrlKey || event.metaKey || event.shiftKey || event.altKey || event.defaultPrevented
    if (link === null || isForBrowser || link.origin !== location.origin || link.target !== '') return
    if (link.hash !== '' || link.hasAttribute('download') || link.pathname === '/metrics') return
    event.preventDefault()
    go(link.pathname + link.search)
  })
}
