/** The timeouts and retries of requests to other members. */
import type { Milliseconds } from '../../messaging/mesh.ts'

/** The pause after the first failed attempt of a request. Each further pause is twice as long as the previous pause. */
export const firstPauseMs: Milliseconds = 50

/** The longest pause between two attempts of a request. */
export const lastPauseMs: Milliseconds = 2_000

/**
 * The time limit for each frame of these exchanges between members:
 * - passing on roster changes;
 * - downloading a file;
 * - checking whether two processes use the same identity key.
 */
export const callTimeoutMs: Milliseconds = 30_000

/** The size of the frames in which a file is sent. Even at 20 kbit/s, a frame arrives within `callTimeoutMs`. */
export const fileFrameBytes = 64 * 1024
