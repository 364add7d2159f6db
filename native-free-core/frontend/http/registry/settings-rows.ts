/**
 * The routes for compatibility levels and modes. Each exists for the whole registry, and for one subject.
 * Runs on: main. Touches: the registry.
 */
import { levels, modes, policies, type Settings } from '#core/wire/schemas/registry-rows.js'
import { registryError } from '../../schemas/registry-error.js'
import { settingsChange } from '../../schemas/subjects.js'
import { choiceOf, type RegistryCall } from './registry-call.js'
import type { RouteRow } from './registry-route.js'

const configOf = ({ compatibilityLevel, compatibilityPolicy, normalize }: Settings): Settings => ({
  compatibilityLevel,
  compatibilityPolicy,
  normalize,
})
const modeOf = ({ mode }: Settings): Settings => ({ mode })

export const settingsRows: readonly RouteRow[] = [
  { of: 'Registry', path: '', whose: 'the default' },
  { of: 'Subject', path: '/{subject}', whose: "a subject's" },
].flatMap(({ of, path, whose }): RouteRow[] => [
  {
    name: `get${of}Config`,
    request: `GET /config${path}`,
    summary: `Read ${whose} compatibility level`,
    query: ['defaultToGlobal'],
    answer: (request) => read(request, configOf, 'noLevel'),
  },
  {
    name: `set${of}Config`,
    request: `PUT /config${path}`,
    summary: `Set ${whose} compatibility level`,
    right: 'alter',
    body: '`compatibility`, `compatibilityPolicy` or both.',
    answer: setConfig,
  },
  {
    name: `unset${of}Config`,
    request: `DELETE /config${path}`,
    summary: `Unset ${whose} compatibility level`,
    right: 'alter',
    answer: async (request) => configOf(await change(request, configOf({}))),
  },
  {
    name: `get${of}Mode`,
    request: `GET /mode${path}`,
    summary: `Read ${whose} mode`,
    query: ['defaultToGlobal'],
    answer: (request) => read(request, modeOf, 'noMode'),
  },
  {
    name: `set${of}Mode`,
    request: `PUT /mode${path}`,
    summary: `Set ${whose} mode`,
    right: 'alter',
    query: ['force'],
    body: `\`mode\`: ${modes.join(', ')}.`,
    answer: setMode,
  },
  {
    name: `unset${of}Mode`,
    request: `DELETE /mode${path}`,
    summary: `Unset ${whose} mode`,
    right: 'alter',
    answer: async (request) => modeOf(await change(request, modeOf({}))),
  },
])

async function read(
  request: RegistryCall,
  pick: (settings: Settings) => Settings,
  error: 'noLevel' | 'noMode',
): Promise<Settings> {
  const { subject } = request.action
  const state = await request.registry.log.catchUp()
  const hasOwn = Object.values(pick(state.ownSettings(subject))).some((value) => value !== undefined)
  if (hasOwn || subject === '' || request.flag('defaultToGlobal')) return pick(state.settingsOf(subject))
  throw registryError(error, `Subject '${subject}' has no such setting of its own. Add defaultToGlobal=true.`)
}

function change({ registry, call, action }: RegistryCall, changes: Settings): Promise<Settings> {
  return registry.change(call, { ...action, details: { ...changes } }, (state) =>
    settingsChange(state, action.subject, changes, call.principal.name),
  )
}

async function setConfig(request: RegistryCall): Promise<object> {
  const { compatibility, compatibilityLevel, compatibilityPolicy: policy, normalize } = request.body
  request.refuseAllBut(['compatibility', 'compatibilityLevel', 'compatibilityPolicy', 'normalize'])
  const level = compatibility ?? compatibilityLevel
  const changes: Settings = {
    ...((Boolean(level) || (policy ?? normalize) === undefined) && {
      compatibilityLevel: choiceOf('compatibility level', level, levels, 'invalidLevel'),
    }),
    ...(Boolean(policy) && { compatibilityPolicy: choiceOf('compatibilityPolicy', policy, policies, 'invalidLevel') }),
    ...(typeof normalize === 'boolean' && { normalize }),
  }
  await change(request, changes)
  return { compatibility: changes.compatibilityLevel, ...changes, compatibilityLevel: undefined }
}

async function setMode(request: RegistryCall): Promise<Settings> {
  const { subject } = request.action
  request.refuseAllBut(['mode'])
  const mode = choiceOf('mode', request.body['mode'], modes, 'invalidMode')
  const state = await request.registry.log.catchUp()
  if (mode === 'IMPORT' && state.settingsOf(subject).mode !== mode && !request.flag('force')) {
    if ((subject === '' ? state.subjects() : [subject]).some((one) => state.liveVersions(one).length > 0))
      throw registryError(
        'notPermitted',
        'There are schemas already, whose ids may collide. Add force=true to import anyway.',
      )
  }
  await change(request, { mode })
  return { mode }
}
