/**
 * Makes the target's topics follow their plans: creates them, adds partitions, changes settings.
 * Runs on: main. Touches: the target and its ledger.
 *
 * Every step is repeatable and the ledger is written last, so a run that is killed at any point can simply be
 * restarted.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { expected } from './failure.js'
import { addPartitions, alterSettings, createTopics, type NewTopic } from './kafka/admin.js'
import { newProducerId } from './kafka/partitions.js'
import type { Ledger, TopicNote } from './ledger.js'
import { copiesOf, type Route } from './route.js'
import { atBeginning, changesBetween, whileCopying } from './settings.js'
import { inParallel } from './tasks.js'
import type { BegunPlan, NewPlan } from './topic-plans.js'

export interface Changes {
  /** If true, the caller must plan again, because more work remains. */
  readonly hasChanged: boolean
  readonly problems: ReadonlyMap<string, StreamBusError>
}

export function newTopicOf(route: Route, { name, source, settings }: NewPlan): NewTopic {
  return { name, partitions: source.partitions.length, copies: copiesOf(route), settings: atBeginning(route, settings) }
}

export async function changeTopics(
  route: Route,
  ledger: Ledger,
  plans: readonly (NewPlan | BegunPlan)[],
  report: (event: string) => void,
): Promise<Changes> {
  const problems = new Map<string, StreamBusError>()
  const fresh = plans.filter((plan) => plan.state === 'new')
  if (fresh.length > 0) await ledger.create(copiesOf(route))
  const missing = fresh.filter(({ target }) => target === undefined).map((plan) => newTopicOf(route, plan))
  for (const [name, outcome] of await createTopics(route.target, missing)) {
    if (StreamBusError.is(outcome)) problems.set(name, outcome)
  }
  let hasChanged = missing.length > problems.size
  const notes = await inParallel(plans, 8, async (plan): Promise<TopicNote[]> => {
    const { name, source, target } = plan
    if (target === undefined) return []
    try {
      if (target.partitions.length < source.partitions.length) {
        await addPartitions(route.target, name, source.partitions.length)
        if (plan.state !== 'new') report(`${name} now has ${source.partitions.length} partitions on both sides`)
        hasChanged = true
      }
      return plan.state === 'new' ? [await begin(route, plan, target.topicId)] : await follow(route, plan, report)
    } catch (error) {
      problems.set(name, expected(error))
      return []
    }
  })
  await ledger.note(notes.flat())
  return { hasChanged: hasChanged || notes.flat().length > 0, problems }
}

async function begin(route: Route, plan: NewPlan, targetId: string): Promise<TopicNote> {
  const { name: topic, source, settings, overrides } = plan
  await alterSettings(route.target, topic, atBeginning(route, settings))
  const producerId = route.keepsOffsets ? -1 : await newProducerId(route.target)
  return {
    topic,
    sourceCluster: route.source.clusterId,
    sourceId: source.topicId,
    targetId,
    producerId,
    settings,
    overrides,
  }
}

/** Sets only what has changed on the source, so that an operator's settings on the target are kept. */
async function follow(route: Route, plan: BegunPlan, report: (event: string) => void): Promise<TopicNote[]> {
  const { name, settings, overrides } = plan
  const { note } = plan.entry
  const changes = Object.entries(changesBetween(note.settings, settings))
  if (changes.length + Object.keys(changesBetween(note.overrides, overrides)).length === 0) return []
  await alterSettings(
    route.target,
    name,
    changesBetween(whileCopying(route, note.settings), whileCopying(route, settings)),
  )
  for (const [key, value] of changes) {
    const [before, after] = [note.settings[key] ?? 'its default', value ?? 'its default']
    report(`${name}: ${key} has changed from ${before} to ${after}; the copy follows`)
  }
  return [{ ...note, settings, overrides }]
}
