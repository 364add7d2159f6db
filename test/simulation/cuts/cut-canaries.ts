/**
 * Mistakes that the histories of cuts must find.
 * Runs on: the process that simulates. Touches: prototypes of the product's classes, which it puts back afterwards.
 */
import { BrokerChoice, type KnownBroker, type ChoiceInputs } from '#core/client/broker-choice.js'
import { type LivenessSignals, SilenceWatch } from '#core/client/silence-watch.js'
import { MajorityWatch, type Reach } from '#core/cluster/reports/majority-watch.js'
import { type ListedBroker, ListedBrokers } from '#core/cluster/reports/listed-brokers.js'
import { DialPlan } from '#core/cluster/links/dial-plan.js'
import { RelaySearch } from '#core/cluster/links/relay-search.js'
import { RouteHealth } from '#core/cluster/links/route-health.js'
import { around } from '../sets/set-canaries.js'

/** Each puts its mistake in, and returns what takes it out. */
export const cutCanaries: Readonly<Record<string, () => () => void>> = {
  'one-peer-is-a-majority': around(MajorityWatch, 'observe', (_watch, real, reach: Reach, nowMs: number) =>
    real(reach.reached.length > 1 ? { ...reach, reached: reach.brokers } : reach, nowMs),
  ),
  'own-pause-raises-an-alarm': around(MajorityWatch, 'observe', (watch, real, reach: Reach, nowMs: number) => {
    if (Number.isFinite(watch['observedMs'])) watch['observedMs'] = nowMs
    real(reach, nowMs)
  }),
  'cut-off-broker-blames-the-others': around(MajorityWatch, 'observe', (watch, real, reach: Reach, nowMs: number) => {
    real(reach, nowMs)
    if (watch.minority !== undefined) watch.minority = { ...watch.minority, brokers: reach.brokers }
  }),
  'hearing-is-enough': around(RouteHealth, 'beat', (_health, real, _isSound: boolean, nowMs: number) =>
    real(true, nowMs),
  ),
  'metadata-drops-absent-brokers': around(ListedBrokers, 'update', (_listed, _real, brokers: ListedBroker[]) =>
    brokers.filter(({ isUp }) => isUp),
  ),
  'metadata-keeps-dead-brokers': around(
    ListedBrokers,
    'update',
    (_listed, real, brokers: ListedBroker[], _isCutOff: boolean, nowMs: number) => real(brokers, true, nowMs),
  ),
  'no-third-broker-is-used': around(RelaySearch, 'attempt', () => undefined),
  'client-waits-for-an-accuser': around(SilenceWatch, 'step', (watch, real, nowMs: number, signs: LivenessSignals) => {
    const action = real(nowMs, signs)
    if (watch.state === 'unreachable' && !signs.isAccused) watch.state = 'pinged'
    return action
  }),
  'client-stays-while-its-home-answers': around(
    BrokerChoice,
    'step',
    (_choice, real, nowMs: number, situation: ChoiceInputs<KnownBroker>) =>
      situation.home?.isSilent === false ? { kind: 'stay' } : real(nowMs, situation),
  ),
  'own-address-is-given-up': around(DialPlan, 'pauseAfter', (_plan, real, code: string) =>
    code === 'SELF' ? Number.POSITIVE_INFINITY : real(code),
  ),
  'names-are-resolved-once': around(DialPlan, 'resolved', (plan, real, addresses: string[]) =>
    plan.target === undefined ? real(addresses) : undefined,
  ),
}
