//! Runs the `peerscope` command for one call of a tool, passes on its progress, and stops it if the call is cancelled.

use std::process::Stdio;
use std::time::Duration;

use rmcp::RoleServer;
use rmcp::model::ProgressNotificationParam;
use rmcp::service::RequestContext;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::process::{Child, Command};

/// Output beyond this is not read.
const MAX_BYTES: u64 = 32 << 20;
/// How long an interrupted command gets to end its tests.
const GRACE: Duration = Duration::from_secs(10);

/// Returns what the command has printed. If that is nothing, its messages are the error.
pub(crate) async fn output(mut command: Command, call: &RequestContext<RoleServer>) -> Result<String, String> {
    command.env("PEERSCOPE_PROGRESS", "lines").env("NO_COLOR", "1").kill_on_drop(true);
    let spawned = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
    let mut child = spawned.map_err(|error| format!("cannot run peerscope in the project: {error}"))?;
    let (stdout, stderr) = child.stdout.take().zip(child.stderr.take()).ok_or("cannot read from peerscope")?;
    let (mut printed, mut messages) = (Vec::new(), String::new());
    let read = async { stdout.take(MAX_BYTES).read_to_end(&mut printed).await };
    let follow = async {
        let (mut lines, mut count) = (BufReader::new(stderr.take(MAX_BYTES)).lines(), 0.0);
        while let Ok(Some(line)) = lines.next_line().await {
            match (line.strip_prefix("peerscope: progress: "), call.meta.get_progress_token()) {
                (None, _) => messages.extend([&line, "\n"]),
                (Some(_), None) => {}
                (Some(status), Some(token)) => {
                    count += 1.0;
                    // If the client is gone, the call is cancelled too.
                    let _ = call
                        .peer
                        .notify_progress(ProgressNotificationParam::new(token, count).with_message(status))
                        .await;
                }
            }
        }
    };
    tokio::select! {
        _ = async { tokio::join!(read, follow, child.wait()) } => {}
        () = call.ct.cancelled() => {
            interrupt(&mut child).await;
            return Err("the call was cancelled".into());
        }
    }
    if printed.is_empty() && !messages.is_empty() {
        Err(messages)
    } else {
        Ok(String::from_utf8_lossy(&printed).into())
    }
}

/// Asks the command to stop, as Ctrl-C does, so that it ends the processes of its tests.
async fn interrupt(child: &mut Child) {
    #[cfg(unix)]
    if let Some(id) = child.id().and_then(|id| rustix::process::Pid::from_raw(id.try_into().ok()?)) {
        let _ = rustix::process::kill_process(id, rustix::process::Signal::INT);
    }
    let _ = tokio::time::timeout(GRACE, child.wait()).await;
}
