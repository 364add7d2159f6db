/**
 * Mistakes in classic groups and in their migration, which the histories with Kafka's members must find.
 * Runs on: the process that simulates. Touches: prototypes of the product's classes, and puts them back.
 */
import { EpochMembership } from '#core/coordinators/group/epoch-membership.js'
import { Group } from '#core/coordinators/group/group.js'
import { ClassicMembership } from '#core/coordinators/group/kafka/classic-membership.js'
import { KafkaRequests } from '#core/coordinators/group/kafka/kafka-requests.js'
import type { Member } from '#core/coordinators/group/member.js'
import { PartitionMap } from '#core/coordinators/group/partition-map.js'
import { patch } from '../canaries.js'
import { type GroupCanary, losing, type Method } from './group-canaries.js'

const returning = (prototype: object, method: string, value?: unknown) => () =>
  patch(prototype, method, () => () => value)

const forgettingOwners = () =>
  patch(
    Group.prototype,
    'becomeEpoch',
    (real) =>
      function (this: Group, members: Member[]): void {
        for (const member of members) member.assigned = new PartitionMap()
        Reflect.apply(real as Method, this, [members])
      },
  )

const rows: readonly GroupCanary[] = [
  {
    name: 'no-barrier',
    about: 'a classic rebalance ends before all members have joined it',
    apply: () =>
      patch(
        ClassicMembership.prototype,
        'rejoin',
        (real) =>
          function (this: ClassicMembership): void {
            for (const member of this.members.values()) Reflect.apply(real as Method, this, [member])
          },
      ),
    within: 40,
  },
  {
    name: 'kafka-commits-unfenced',
    about: "Kafka's members commit after they have lost their place",
    apply: returning(KafkaRequests.prototype, 'fenceOf'),
    within: 60,
  },
  {
    name: 'assignment-not-stored',
    about: "the leader's assignment is missing from the log",
    apply: losing(({ kind, value }) => kind === 'classic' && value?.phase === 0),
    within: 20,
  },
  {
    name: 'classic-group-left-behind',
    about: 'a converted group is classic again after the next start',
    apply: losing(({ kind, value }) => kind === 'classic' && value === null),
    within: 20,
  },
  {
    name: 'upgrade-forgets-owners',
    about: 'a converted group hands out partitions that classic members read',
    apply: forgettingOwners,
    within: 40,
  },
  {
    name: 'classic-members-not-asked',
    about: 'classic members of a mixed group are never asked to join again',
    apply: returning(EpochMembership.prototype, 'canMove', false),
    within: 40,
  },
]

export const kafkaCanaries: readonly GroupCanary[] = rows.map((row) => ({ ...row, clients: 'kafka' }))
