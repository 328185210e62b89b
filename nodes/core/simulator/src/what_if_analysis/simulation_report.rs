//! Defines the report that a what-if simulation produces, with statistics per queue and per agent.

use core_types::call_statistics::{Counts, permille};

/// The results of a simulation run. Identical runs give equal reports.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SimulationReport {
    /// Start of the run in Unix milliseconds.
    pub from_ms: u64,
    /// End of the run in Unix milliseconds.
    pub until_ms: u64,
    /// Statistics over all calls.
    pub total: CallStatistics,
    /// Statistics over all chat, SMS and e-mail contacts.
    pub conversations: CallStatistics,
    /// Statistics per queue, sorted by name and including queues without calls. A call counts in
    /// its last queue, and a visit in its own.
    pub queues: Vec<(String, CallStatistics)>,
    /// Statistics of the agents who were logged in, sorted by name.
    pub agents: Vec<AgentStatistics>,
    /// The members of each queue, sorted by name and including those who never logged in.
    pub queue_members: Vec<(String, Vec<String>)>,
    /// How often a waiting caller's queue position got worse because another call was placed ahead.
    /// Positions are compared once per simulated minute.
    pub positions_lost: u64,
    /// Number of commands that the simulation applied to the ACD state machine.
    pub commands: u64,
    /// Number of simulated caller and agent actions that the ACD rejected. Some rejections are
    /// normal, because actions race with state changes.
    pub rejected_actions: u64,
}

/// Outcome statistics for a set of calls.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CallStatistics {
    /// The call counters, such as answered and abandoned calls. They match those of live queue
    /// statistics, except that a call is counted only when it ends.
    pub counts: Counts,
    /// Number of calls that failed.
    pub failed: u64,
    /// Number of calls still active at the end of the run. They appear in no other statistic.
    pub unfinished: u64,
    /// Longest wait in milliseconds until a call was answered or ended.
    pub longest_wait_ms: u64,
}

/// Statistics of one agent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AgentStatistics {
    /// The agent's name.
    pub name: String,
    /// Answered calls and time spent in each state.
    pub counts: Counts,
}

impl CallStatistics {
    /// Returns the average talk time of answered calls in milliseconds.
    pub fn average_talk_ms(&self) -> Option<u64> {
        self.counts.talk_ms.checked_div(self.counts.answered)
    }
}

impl SimulationReport {
    /// Returns the occupancy of all agents in permille: their share of logged-in time with any work.
    pub fn occupancy_permille(&self) -> Option<u64> {
        occupancy(&mut self.agents.iter())
    }

    /// Returns the occupancy of one queue's members in permille, including their work for other
    /// queues.
    pub fn queue_occupancy_permille(&self, queue: &str) -> Option<u64> {
        occupancy(&mut self.members_of(queue))
    }

    /// Returns the average number of answered calls per logged-in agent, multiplied by 1000. For
    /// example, 2500 means 2.5 calls.
    pub fn calls_per_agent_permille(&self) -> Option<u64> {
        let (calls, agents) =
            (self.agents.iter().map(|agent| agent.counts.answered), self.agents.len() as u64);
        (calls.sum::<u64>() * 1000 + agents / 2).checked_div(agents)
    }

    /// Returns how unevenly work was spread over the logged-in agents, as the Gini coefficient of
    /// their occupancy in permille.
    ///
    /// The value is 0 if all were equally busy, and approaches 1000 if one agent did all the work.
    /// It is `None` if no agent worked.
    pub fn gini_permille(&self) -> Option<u64> {
        gini(&mut self.agents.iter())
    }

    /// Returns the Gini coefficient of occupancy among one queue's agents, in permille. Zero means
    /// that they were equally busy.
    pub fn queue_gini_permille(&self, queue: &str) -> Option<u64> {
        gini(&mut self.members_of(queue))
    }

    /// Returns the members of a queue who were logged in.
    fn members_of(&self, queue: &str) -> impl Iterator<Item = &AgentStatistics> {
        let team = self
            .queue_members
            .iter()
            .find(|(name, _)| name == queue)
            .map_or(&[][..], |(_, team)| team);
        self.agents.iter().filter(|agent| team.binary_search(&agent.name).is_ok())
    }
}

fn occupancy(agents: &mut dyn Iterator<Item = &AgentStatistics>) -> Option<u64> {
    let mut all = Counts::default();
    agents.for_each(|agent| all.add(&agent.counts));
    all.occupancy_permille()
}

fn gini(agents: &mut dyn Iterator<Item = &AgentStatistics>) -> Option<u64> {
    let mut occupancies: Vec<u64> =
        agents.filter_map(|agent| agent.counts.occupancy_permille()).collect();
    occupancies.sort_unstable();
    let count = occupancies.len() as i64;
    let total: u64 = occupancies.iter().sum();
    let skew: i64 = occupancies
        .iter()
        .zip(1..)
        .map(|(share, rank)| (2 * rank - count - 1) * *share as i64)
        .sum();
    permille(skew.max(0) as u64, count as u64 * total)
}

#[cfg(test)]
mod tests {
    use super::{AgentStatistics, CallStatistics, Counts, SimulationReport};

    #[test]
    fn queue_ratios_cover_only_its_members() {
        let agent = |name: &str, talk_ms| {
            let state_ms = vec![9_000, 0, 1_000 - talk_ms, 0, talk_ms];
            AgentStatistics {
                name: name.to_owned(),
                counts: Counts { state_ms, ..Counts::default() },
            }
        };
        let team = |queue: &str, names: &[&str]| {
            (queue.to_owned(), names.iter().map(|name| (*name).to_owned()).collect())
        };
        let report = SimulationReport {
            agents: vec![agent("anna", 500), agent("ben", 500), agent("carl", 0)],
            queue_members: vec![
                team("sales", &["anna", "ben", "nobody"]),
                team("support", &["carl"]),
            ],
            ..SimulationReport::default()
        };
        assert_eq!(
            (report.queue_occupancy_permille("sales"), report.queue_gini_permille("sales")),
            (Some(500), Some(0))
        );
        assert_eq!(
            (report.queue_occupancy_permille("support"), report.queue_gini_permille("support")),
            (Some(0), None)
        );
        assert_eq!(
            (report.queue_occupancy_permille("nowhere"), report.occupancy_permille()),
            (None, Some(333))
        );
    }

    #[test]
    fn an_agent_may_answer_more_than_one_call() {
        let agent = |answered| AgentStatistics {
            counts: Counts { answered, ..Counts::default() },
            ..Default::default()
        };
        let report = SimulationReport {
            agents: vec![agent(30), agent(35), agent(2)],
            ..SimulationReport::default()
        };
        assert_eq!(
            report.calls_per_agent_permille(),
            Some(22_333),
            "67 calls over 3 agents is 22.333 calls per agent"
        );
        assert_eq!(SimulationReport::default().calls_per_agent_permille(), None);
    }

    #[test]
    fn report_ratios_are_derived_from_counts() {
        let counts = Counts {
            offered: 100,
            answered: 80,
            within_threshold: 57,
            abandoned: 15,
            abandoned_short: 5,
            refused: 5,
            wait_ms: 800_000,
            talk_ms: 8_000_000,
            ..Counts::default()
        };
        let statistics = CallStatistics { counts, ..CallStatistics::default() };
        assert_eq!(
            statistics.counts.service_level_permille(),
            Some(600),
            "the service level is 57 of 95 calls"
        );
        assert_eq!(
            statistics.counts.abandonment_permille(),
            Some(105),
            "the abandonment rate is 10 of 95 calls"
        );
        assert_eq!(statistics.counts.asa_ms(), Some(10_000));
        assert_eq!(statistics.average_talk_ms(), Some(100_000));
        assert_eq!(CallStatistics::default().average_talk_ms(), None);
    }
}
