#!/bin/sh
# Runs a sweep as a Slurm array. Submit it in a clone that all nodes share: see README.md.
#SBATCH --job-name=medoid
#SBATCH --array=1-20
#SBATCH --cpus-per-task=1
#SBATCH --mem-per-cpu=2G
exec npx medoid simulate "$1" --jobs "${SLURM_CPUS_PER_TASK:-1}" \
  --shard "$SLURM_ARRAY_TASK_ID/$SLURM_ARRAY_TASK_COUNT" --out "shards/$SLURM_ARRAY_TASK_ID"
