/** A stress test sets the variable for FedAvg, whose server goes on without an update that is invalid or missing. */
export const pausesInOutage = (): boolean => process.env.MEDOID_REHEARSAL_NO_PAUSE === undefined
