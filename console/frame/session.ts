/**
 * The page's connection to the broker that served it, its token, and the identity that the token grants.
 * Runs on: browsers. Touches: the connection, this tab's session storage.
 */
import { computed, signal } from '@preact/signals'
import { type Client, connect, StreamBusError } from '#src/client/browser.js'
import type { DescribeSessionResponse as Me } from '#core/wire/protocol/codecs.generated.js'
import {
  accessToken,
  deleteGrant,
  hasGrant,
  isReturning,
  reasonOf,
  refreshFailure,
  returnFromProvider,
} from '../sign-in/provider.js'
import { describeSession } from '../store/broker.js'
import { OwnRights } from '#core/frontend/auth/own-rights.js'

export type SessionState =
  | { readonly kind: 'connecting' }
  | { readonly kind: 'connected'; readonly client: Client; readonly me: Me }
  /** The client reconnects automatically, and its consumers resume where they were. */
  | { readonly kind: 'lost'; readonly client: Client; readonly me: Me; readonly sinceMs: number }
  /** No broker has answered this page yet. */
  | { readonly kind: 'unreachable'; readonly sinceMs: number }
  /** The broker answers, but the page or the broker can't reach the provider. */
  | { readonly kind: 'postponed'; readonly reason: string }
  /** The broker requires a token. `error` says why it rejected the last one. */
  | { readonly kind: 'signed-out'; readonly error: StreamBusError | undefined }
  | { readonly kind: 'refused'; readonly error: StreamBusError }

export const session = signal<SessionState>({ kind: 'connecting' })
/** 0 while the broker is reachable. */
export const offlineSinceMs = computed(() => ('sinceMs' in session.value ? session.value.sinceMs : 0))
/** Undefined before the first answer. */
export const me = computed(() => ('me' in session.value ? session.value.me : undefined))
export const ownRights = computed(
  () => new OwnRights(me.value ?? { isAdmin: false, roles: [], topics: [], features: [] }),
)
export const may: OwnRights['may'] = (...asked) => ownRights.value.may(...asked)
export const mayAdminister: OwnRights['mayAdminister'] = (operation) => ownRights.value.mayAdminister(operation)
/** A principal with only the `metrics` role can read the broker's figures, but sees no topics or groups. */
export const seesTopics = computed(() => may('describe', 'topic') || may('create', 'topic'))
export const seesGroups = computed(() => may('describe', 'group') && me.value!.features.includes('groups'))
export const seesQueues = computed(() => seesGroups.value && me.value!.features.includes('queues'))
export const isInCluster = computed(() => me.value?.features.includes('cluster') ?? false)
/** Stays the same while the connection is lost and comes back. */
export const client = computed(() => ('client' in session.value ? session.value.client : undefined))

/** The release that served this page, taken from the first broker that answers. */
let ownRelease: string | undefined
/** The broker's release if it was upgraded after the page loaded, and so has a different console. Otherwise empty. */
export const newRelease = signal('')

/** Why signing in at a provider failed, or why that sign-in has ended. Otherwise empty. */
export const providerProblem = signal('')

const tokenKey = 'streambus.token'
const retryMs = 2000
const rightsIntervalMs = 2000
const unreachableErrors = new Set([
  'NETWORK_EXCEPTION',
  'REQUEST_TIMED_OUT',
  'SHUTTING_DOWN',
  'STARTING',
  'TOO_MANY_CONNECTIONS',
])

/** Numbers the connection attempts, so that the result of an earlier one is ignored. */
let attempt = 0

export function hasToken(): boolean {
  return sessionStorage.getItem(tokenKey) !== null || hasGrant()
}

export async function currentToken(): Promise<string | null> {
  return hasGrant() ? accessToken() : sessionStorage.getItem(tokenKey)
}

/** Opens the page's first session. */
export async function startSession(): Promise<void> {
  if (isReturning()) await returnFromProvider().catch(reportSignInFailure)
  await openSession()
}

export function reportSignInFailure(error: unknown): void {
  providerProblem.value = `Signing in failed: ${reasonOf(error)}.`
}

export async function openSession(): Promise<void> {
  const current = ++attempt
  const isCurrent = () => current === attempt
  const token = hasGrant() ? accessToken : (sessionStorage.getItem(tokenKey) ?? undefined)
  let opened: Client | undefined
  try {
    opened = await connect({
      server: `${location.protocol === 'https:' ? 'wss' : 'ws'}://${location.host}`,
      token,
      // The page shows this broker, and its security policy allows no other address.
      discover: false,
      clientName: 'console',
      onStateChange: (state, error) => {
        if (!isCurrent() || opened === undefined) return
        if (state === 'refused') ended(error!)
        // A failure in `welcome` ends the connection again, and that is also reported to this callback.
        else if (state === 'connected') welcome(opened, isCurrent).catch(() => {})
        else if (me.peek()) session.value = { kind: 'lost', client: opened, me: me.peek()!, sinceMs: Date.now() }
      },
    })
    await welcome(opened, isCurrent)
  } catch (error) {
    void opened?.close().catch(() => {})
    if (isCurrent()) ended(StreamBusError.from(error))
  }
}

/**
 * The first request reveals whether the broker requires a token. After a restart, the broker may be a different
 * release.
 */
async function welcome(opened: Client, isCurrent: () => boolean): Promise<void> {
  const described = await describeSession(opened)
  ownRelease ??= opened.brokerVersion
  newRelease.value = opened.brokerVersion === ownRelease ? '' : opened.brokerVersion
  if (isCurrent()) session.value = { kind: 'connected', client: opened, me: described }
  else void opened.close().catch(() => {})
}

function ended(error: StreamBusError): void {
  const { name, message } = error
  const isInOutage = error.reason === 'EXPIRED_IN_OUTAGE'
  const failure = isInOutage || error.reason === 'PROVIDER_TOKEN_EXPIRED' ? refreshFailure.peek() : undefined
  // The broker postpones a sign-in with the error code of a lost connection.
  const postponement = isInOutage || error.reason === 'SIGN_IN_POSTPONED' ? error.subject : undefined
  const reason = failure?.reason ?? postponement ?? message
  if (failure === undefined ? postponement !== undefined : !failure.isFinal) retryAs({ kind: 'postponed', reason })
  else if (failure !== undefined || name === 'AUTHENTICATION_REQUIRED' || name === 'SASL_AUTHENTICATION_FAILED') {
    if (hasGrant()) providerProblem.value = `You are not signed in, because ${reason}${error.remedy && '.'}`
    deleteGrant()
    const hadToken = hasToken()
    sessionStorage.removeItem(tokenKey)
    attempt++
    session.value = { kind: 'signed-out', error: hadToken ? error : undefined }
  } else if (unreachableErrors.has(name)) {
    retryAs({ kind: 'unreachable', sinceMs: offlineSinceMs.peek() || Date.now() })
  } else session.value = { kind: 'refused', error }
}

function retryAs(state: SessionState): void {
  session.value = state
  setTimeout(() => session.peek() === state && void openSession(), retryMs)
}

const rightsOf = (one: Me) => JSON.stringify([one.principal, one.roles, one.topics, new OwnRights(one).acls])

/**
 * The broker changes an open connection's rights without notice, so poll them. A new session makes every page drop its
 * data and offer only what the new rights allow.
 */
export async function watchRights(): Promise<void> {
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, rightsIntervalMs))
    const state = session.peek()
    if (state.kind !== 'connected' || document.hidden) continue
    // A lost connection has its own alert.
    const described = await describeSession(state.client).catch(() => state.me)
    if (session.peek() !== state) continue
    if (rightsOf(described) !== rightsOf(state.me)) await reopenSession()
    else if (described.features.join() !== state.me.features.join()) session.value = { ...state, me: described }
  }
}

export function signIn(token: string): Promise<void> {
  deleteGrant()
  providerProblem.value = ''
  sessionStorage.setItem(tokenKey, token)
  return reopenSession()
}

function reopenSession(): Promise<void> {
  const before = client.peek()
  attempt++
  void before?.close().catch(() => {})
  return openSession()
}

export function signOut(): void {
  const before = client.peek()
  deleteGrant()
  sessionStorage.removeItem(tokenKey)
  attempt++
  void before?.close().catch(() => {})
  session.value = { kind: 'signed-out', error: undefined }
}
