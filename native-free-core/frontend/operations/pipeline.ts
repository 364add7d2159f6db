/**
 * DescribePipeline and ReportFlow: who writes and reads what, and the state of connectors and flows.
 * Runs on: main. Touches: the pipeline through FrontEndServices.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import type { FlowReport, PipelineView } from '#core/wire/protocol/pipeline-documents.js'
import { isFlowReport } from '../pipeline/flow-reports.js'
import { type Operation, writeNothing } from './operation.js'

const views: readonly PipelineView[] = ['summary', 'connector', 'flow', 'map', 'neighbours']

export const describePipeline: Operation<codecs.DescribePipelineRequest, codecs.DescribePipelineResponse> = {
  name: 'DescribePipeline',
  read: codecs.readDescribePipelineRequest,
  write: codecs.writeDescribePipelineResponse,
  async run(services, caller, { view, name }) {
    services.admission.admit(caller, 'DescribePipeline')
    const known = views.find((one) => one === view)
    if (known === undefined) {
      throw new StreamBusError('INVALID_REQUEST', `view is "${view.slice(0, 40)}"; expected ${views.join(', ')}`)
    }
    const { pipeline } = services
    const answer = await pipeline.searches.run(caller.account, () => pipeline.describe(caller.principal, known, name))
    return { json: new TextEncoder().encode(JSON.stringify(answer)) }
  },
}

export const reportFlow: Operation<codecs.ReportFlowRequest, void> = {
  name: 'ReportFlow',
  read: codecs.readReportFlowRequest,
  write: writeNothing,
  run(services, caller, { group, json }) {
    services.admission.admit(caller, 'ReportFlow', group)
    if (json.length + group.length > fixedLimits.flowReportCharacters) {
      const what = `a flow's report has ${json.length} characters; at most ${fixedLimits.flowReportCharacters}`
      throw new StreamBusError('INVALID_REQUEST', what)
    }
    services.pipeline.flows.add(group, caller, reportIn(json), services.context.loop.nowMs())
  },
}

function reportIn(json: string): FlowReport {
  try {
    const report: unknown = JSON.parse(json)
    if (isFlowReport(report)) return report as FlowReport
  } catch {
    // The error below covers this too.
  }
  throw new StreamBusError('INVALID_REQUEST', "a flow's report is malformed; use the flows of our client")
}
