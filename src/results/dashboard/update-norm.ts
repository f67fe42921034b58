/**
 * A member that has not trained still sends the quantisation error of the swarm's last move. The norm of such an update
 * stays below this share of the median member's.
 */
export const quantisationRatio = 1 / 3
