package io.streambus;

import static java.lang.System.Logger.Level.WARNING;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.grpc.Deadline;
import io.streambus.v1.ConsumeRequest;
import io.streambus.v1.ConsumeResponse;
import io.streambus.v1.RecordServiceGrpc;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** One Consume call: joins, sends heartbeats and leaves. The member's monitor guards it. */
final class MemberCall {
  private final Member member;
  private final Retry retry;
  private final Call<ConsumeRequest, ConsumeResponse> call;
  private Deadline silence = Deadline.after(10, SECONDS);
  private Deadline nextHeartbeat = silence;
  private long heartbeatMs;
  private boolean leaving;
  private boolean ended;
  private @Nullable StreamBusException error;

  MemberCall(Member member, Connection.Route route, Retry retry) {
    this.member = member;
    this.retry = retry;
    call = new Call<>(route, RecordServiceGrpc.getConsumeMethod(), null);
  }

  /** Blocks until the call ends. Returns its error, or null if the member has left the group. */
  @Nullable StreamBusException run() throws InterruptedException {
    synchronized (member) {
      call.start(member.joinRequest(), Map.of(), this::receive, this::end);
      try {
        while (!ended) {
          if (silence.isExpired()) {
            end(StreamBusException.unavailable("The broker has stopped answering.", null));
          } else if (member.hasStopped() && !leaving) {
            leaving = true;
            silence = Deadline.after(5, SECONDS);
            call.halfClose();
          } else if (heartbeatMs > 0 && nextHeartbeat.isExpired()) {
            member.heartbeat(call);
            nextHeartbeat = Deadline.after(heartbeatMs, MILLISECONDS);
          } else {
            member.wait(Math.max(1, silence.minimum(nextHeartbeat).timeRemaining(MILLISECONDS)));
          }
        }
        return error;
      } finally {
        call.cancel();
      }
    }
  }

  private void receive(ConsumeResponse response) {
    call.requestNext();
    if (response.hasWarning()) {
      Connection.LOG.log(WARNING, StreamBusException.of(response.getWarning()).getMessage());
    }
    synchronized (member) {
      if (ended || leaving) {
        return;
      }
      if (response.hasJoined()) {
        heartbeatMs = response.getJoined().getHeartbeatMs();
        nextHeartbeat = Deadline.after(0, SECONDS);
        member.notifyAll();
      } else if (!response.hasAssignment()) {
        retry.reset();
      }
      if (heartbeatMs > 0) {
        silence = Deadline.after(3 * heartbeatMs, MILLISECONDS);
      }
      member.receive(call, response);
    }
  }

  private void end(@Nullable StreamBusException cause) {
    synchronized (member) {
      if (!ended) {
        ended = true;
        error = cause == null && !leaving ? StreamBusException.endedEarly() : cause;
        member.callEnded();
        member.notifyAll();
      }
    }
  }
}
