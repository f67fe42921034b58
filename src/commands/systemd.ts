/** Notifies systemd that the peer is running, if systemd started it as a service with `Type=notify`. */
import { spawn } from 'node:child_process'

/** Tells systemd that the service is ready. `systemctl status` shows the text `status`. */
export function notifyReady(status: string): void {
  if (process.env.NOTIFY_SOCKET === undefined) return
  // Node cannot send to systemd's datagram socket itself. Without systemd-notify the service stays "activating".
  spawn('systemd-notify', ['--ready', `--status=${status}`], { stdio: 'ignore' }).on('error', () => {})
}
