#!/bin/bash
# A member as a Slurm job, which queues itself again before its time limit. Its arguments are those of `medoid up`.
#SBATCH --job-name=medoid
#SBATCH --nodes=1
# Peer and script share these. Slurm's default is one CPU. Options of sbatch override them.
#SBATCH --cpus-per-task=4
#SBATCH --mem=16G
#SBATCH --time=4:00:00
#SBATCH --requeue
#SBATCH --open-mode=append
# A peer and its script have ten minutes to save, of which the script may use five to finish its round.
# With B, only this shell gets the signal.
#SBATCH --signal=B:USR2@630

medoid up "$@" &
peer=$!
is_time_up=false
trap 'is_time_up=true; kill -USR2 $peer' USR2
# scancel may also signal the peer, and a second SIGTERM would end it before it has saved.
trap 'is_time_up=false; kill -USR2 $peer' TERM

# A signal interrupts `wait`.
while kill -0 $peer 2>/dev/null; do wait $peer; done
wait $peer
status=$?

# A finished run (0) and an error (1 to 3) end the job.
if $is_time_up && [ $status -gt 128 ]; then scontrol requeue "$SLURM_JOB_ID"; fi
exit $status
