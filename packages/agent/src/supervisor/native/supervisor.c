// SPDX-License-Identifier: MPL-2.0
/*
 * serai-supervisor: owns one task process while agents come and go.
 *
 * Reads a specification from fd 0 (format: ../spec.ts), starts the task, answers on fd 1 with
 *   "ok <pid> <start> <own pid> <own start>\n"  or  "error <step> <errno>\n"
 * and then: moves the task's output into rotated files, takes commands from the FIFO `ctl`, reaps everything the task
 * leaves behind (it is a subreaper), writes `exit` when the task ends, kills what is left of it, and ends.
 * An agent sees that it lives by the FIFO `alive`, of which it holds the writing end and never writes.
 *
 * With fields `r` the task is in a container: container.h. With a field `x` it runs a session instead, for as long as the
 * agent is there: session.h. With a field `D` it runs nothing and sends datagrams: datagrams.h. With a field `F` it starts
 * other helpers: launcher.h. With a field `M` or `U` it changes a mount: mounts.h.
 *
 * SIGTERM from process 1 means that the machine shuts down. The task then gets its own signal and time (fields `k` and `t`),
 * and no `exit` is written: however the task ends, it has not finished its work.
 *
 * No libc, no heap, no parsing of anything a task can influence except names in the log directory.
 */
#include "container.h"
#include "datagrams.h"
#include "launcher.h"
#include "logs.h"
#include "mounts.h"
#include "session.h"
#include "spec.h"
#include "state.h"
#include "task.h"
#include "watch.h"

static void startTask(void) {
  int stdio[3] = {-1, -1, -1};
  if (spec.logRoot) {
    makePipe(&streams[0], &stdio[1]);
    makePipe(&streams[1], &stdio[2]);
  }
  if (spec.runtime) startContainer(stdio);
  else forkTask(stdio);
  killFd = openCgroup("cgroup.kill");
  for (int i = 1; i < 3; i++)
    if (stdio[i] >= 0) C1(close, stdio[i]);
}

void program_main(void) {
  readSpec();
  if (spec.socket) relayMessages();
  if (spec.launcher) launch();
  if (spec.mount || spec.unmount) changeMount();
  if (spec.runtime && !spec.command) runBeside();
  if (spec.session) {
    long r = C3(fcntl, controlLine, F_SETFD, 1);
    if (r < 0) fail("control", r);
    answerFd = controlLine;
  }
  detach();
  if (spec.session) runSession();
  if (spec.isInit) runInit();
  openState();
  openLogs();
  startTask();
  recordStart();
  forgetSpec();
  closeAgent();
  serve();
  leave(0);
}
