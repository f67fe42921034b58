/** The trials in which a value may change nothing although no warning says so. */

export interface Exception {
  /** Matches the names of trials, such as `training.batch=numbers | learn on a table`. */
  readonly trials: RegExp
  readonly reason: string
}

export const exceptions: readonly Exception[] = [
  {
    trials:
      /^(?:agreement\.(?:boundedTraffic|commitReveal|equalModels|measuringRound|sparseColumns|tableLeeway)|synchrony\.(?:timetable|waitForSlow)|lookupTables|data\.normalise)=(?:auto|false|none) /,
    reason: 'the value asks for nothing, or for something wherever that is possible',
  },
  {
    trials: /^(?:training\.batches=balanced|training\.loss=cross-entropy|data\.reading=2) /,
    reason: 'the default chooses this value for these data',
  },
  {
    trials: /^attack \S+:view=swarm \| local-steps/,
    reason: 'with commitments, and in a search on the rule, the default chooses this view',
  },
  {
    trials: /^(?:synchrony\.late|outsideProof)=/,
    reason: 'the setting concerns the guard, which reports what is proven and may refuse the run',
  },
  {
    trials: /^synchrony\.(?:deadlineMs|missLimit|roundLimitMs|timetable|waitForSlow|minMbitPerSecond)=/,
    reason: 'the setting limits a wait, and changes only a run that reaches the limit',
  },
  {
    trials: /^agreement\.protocol liubei:contract=/,
    reason:
      'among four servers, the trimmed mean is the median, and so is MeaMed if the honest models are equal',
  },
  {
    trials: /^agreement\.protocol kardam:coefficient=latest \| kardam, dampening=none/,
    reason: 'the parameter lowers a bound, and changes only a run with a gradient between both bounds',
  },
  {
    trials: /^agreement\.protocol rpel:(?:delta|horizon)=/,
    reason: 'the parameter enters a bound that is rounded to whole peers, and a small swarm pulls from all',
  },
  {
    trials: /^agreement\.rule=fill>/,
    reason: 'the stage changes only coordinates that a member leaves at 0, and the task has none',
  },
  {
    trials: /^agreement\.commitReveal=true \| local-steps with defences/,
    reason: 'the base has auto, which chooses this value',
  },
  {
    trials: /^attack (?:inf|nan):claim=/,
    reason: 'receivers reject the update, and the size that it claims with it',
  },
  {
    trials: /^attack switch-off:inflate=\S+ \| (?:learn|local-steps with defences)(?:,|$)/,
    reason: 'these bases have no hidden layer, so the attack aims like margin, as its description says',
  },
  {
    trials: /^agreement\.tableLeeway=true /,
    reason: 'the setting changes only a swarm in which lookupTables finds a table',
  },
  {
    trials: /^agreement\.boundedTraffic=true /,
    reason: 'the setting changes only a run with an attacker that equivocates, or sends large vectors',
  },
  {
    trials: /^agreement\.sparseColumns=true /,
    reason: 'the setting changes only a column that is constant at most members, and the tasks have none',
  },
  {
    trials: /^agreement\.gradientBits=/,
    reason: 'a tiny model stays exact, which `check` and the log of a daemon say without a warning',
  },
  {
    trials: /^edition=/,
    reason: 'the edition is a constant, and another value gets a warning',
  },
  {
    trials: /^backend=/,
    reason: 'the setting chooses the engine, which may well give the same bits',
  },
  {
    trials:
      /^data\.(?:decimal|reading|normalise|exact|encoding|inputs|categories)=|^data\.target=.* on images/,
    reason:
      'the setting describes files, and changes only those that have such columns, characters or numbers',
  },
  {
    trials: /^training\.softMask=/,
    reason: 'the mask changes only the loss of a member that lacks a class',
  },
  {
    trials: /^evaluation\.members=/,
    reason: 'the mean over more members is the same if their models are equal',
  },
  {
    trials: /^evaluation\.reference=false/,
    reason: 'that is the default, which stays unwritten so that stored results keep their digests',
  },
]
