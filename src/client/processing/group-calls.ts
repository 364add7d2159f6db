/**
 * The group requests. All are safe to repeat, because a member chooses its own id and the coordinator knows its epoch.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import {
  Api,
  type CommitOffsetsRequest,
  type CommitOffsetsResponse,
  type FetchOffsetsRequest,
  type FetchOffsetsResponse,
  type GroupHeartbeatRequest,
  type GroupHeartbeatResponse,
  type JoinGroupRequest,
  type JoinGroupResponse,
  type LeaveGroupRequest,
  type RewindOffsetsResponse,
  readCommitOffsetsResponse,
  readFetchOffsetsResponse,
  readGroupHeartbeatResponse,
  readJoinGroupResponse,
  readRewindOffsetsResponse,
  readSyncGroupResponse,
  type SyncGroupRequest,
  type SyncGroupResponse,
  writeCommitOffsetsRequest,
  writeFetchOffsetsRequest,
  writeGroupHeartbeatRequest,
  writeJoinGroupRequest,
  writeLeaveGroupRequest,
  writeSyncGroupRequest,
} from '#core/wire/protocol/codecs.generated.js'
import { call } from '../call.js'

export const joinGroup = call<JoinGroupRequest, JoinGroupResponse>(
  Api.JoinGroup,
  writeJoinGroupRequest,
  readJoinGroupResponse,
)
export const syncGroup = call<SyncGroupRequest, SyncGroupResponse>(
  Api.SyncGroup,
  writeSyncGroupRequest,
  readSyncGroupResponse,
)
export const heartbeat = call<GroupHeartbeatRequest, GroupHeartbeatResponse>(
  Api.GroupHeartbeat,
  writeGroupHeartbeatRequest,
  readGroupHeartbeatResponse,
)
export const leaveGroup = call<LeaveGroupRequest, void>(Api.LeaveGroup, writeLeaveGroupRequest, () => undefined)
export const commitOffsets = call<CommitOffsetsRequest, CommitOffsetsResponse>(
  Api.CommitOffsets,
  writeCommitOffsetsRequest,
  readCommitOffsetsResponse,
)
export const advanceOffsets = call<CommitOffsetsRequest, CommitOffsetsResponse>(
  Api.AdvanceOffsets,
  writeCommitOffsetsRequest,
  readCommitOffsetsResponse,
)
export const rewindOffsets = call<CommitOffsetsRequest, RewindOffsetsResponse>(
  Api.RewindOffsets,
  writeCommitOffsetsRequest,
  readRewindOffsetsResponse,
)
export const fetchOffsets = call<FetchOffsetsRequest, FetchOffsetsResponse>(
  Api.FetchOffsets,
  writeFetchOffsetsRequest,
  readFetchOffsetsResponse,
)
