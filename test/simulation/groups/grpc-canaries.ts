/**
 * Mistakes in the hosted member that the simulation must find.
 * Runs on: the process that simulates. Touches: prototypes of the product's classes, and puts them back.
 */
import { HeldPartitions } from '#src/broker/grpc/groups/held-partitions.js'
import { HostedMember } from '#src/broker/grpc/groups/hosted-member.js'
import { patch } from '../canaries.js'
import type { GroupCanary } from './group-canaries.js'

function canary(
  name: string,
  about: string,
  [owner, method]: [any, string],
  wrong: (real: any, self: any, ...args: any[]) => unknown,
): GroupCanary {
  const apply = () =>
    patch(
      owner.prototype,
      method,
      (real: any) =>
        function (this: unknown, ...args: unknown[]) {
          return wrong(real.bind(this), this, ...args)
        },
    )
  return { name, about, apply, within: 300, clients: 'grpc' }
}

export const grpcCanaries: readonly GroupCanary[] = [
  canary(
    'released-without-asking',
    'a call gives up a partition that it has not leased',
    [HeldPartitions, 'askForRelease'],
    (real, self, held) =>
      held.state === 'waiting' ? Object.assign(held, { state: 'released', askedEpoch: self.epoch }) : real(held),
  ),
  canary(
    'old-release-counts',
    "a call relies on a release from before the member's last change",
    [HeldPartitions, 'askForRelease'],
    (real, self, held) => (held.state === 'released' ? (held.askedEpoch = self.epoch) : real(held)),
  ),
  canary(
    'letter-is-not-awaited',
    'a record is passed although its dead letter was not stored',
    [HeldPartitions, 'work'],
    (real, _self, held, ...rest) => {
      const done = real(held, ...rest)
      return (outcome) => done(held.position < 0 ? outcome : undefined)
    },
  ),
  canary(
    'hang-is-hidden',
    "the broker doesn't pass on how long a handler has run",
    [HostedMember, 'heartbeat'],
    (real) => real(0),
  ),
]
