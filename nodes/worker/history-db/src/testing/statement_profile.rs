//! Reports what PostgreSQL's statements cost, for benchmarks.

use super::TestDatabase;

const LISTED_STATEMENTS: usize = 25;

impl TestDatabase {
    /// The settings with which a server can profile its statements.
    pub const PROFILE_SETTINGS: [&str; 2] =
        ["shared_preload_libraries=pg_stat_statements", "pg_stat_statements.track_planning=on"];

    /// Starts a new profile for [`Self::costliest_statements`].
    pub fn reset_profile(&self) {
        self.administer("CREATE EXTENSION IF NOT EXISTS pg_stat_statements");
        self.administer("SELECT pg_stat_statements_reset()");
    }

    /// Describes the statements that took the longest, with their costs divided by `units`. The times
    /// include waiting, but not parsing or the commit. A statement that scans a table reads more pages
    /// as that grows.
    #[must_use]
    pub fn costliest_statements(&self, units: u64) -> Vec<String> {
        let sql = format!(
            "SELECT format('%s runs, %s plans, %s ms to plan, %s ms to run, %s pages: %s',
                round(calls / {units}.0, 2), round(plans / {units}.0, 2),
                round(total_plan_time::numeric / {units}, 3), round(total_exec_time::numeric / {units}, 3),
                (shared_blks_hit + shared_blks_read) / {units},
                regexp_replace(regexp_replace(query, '\\s+', ' ', 'g'), '^(.{{40}}).*(.{{160}})$', '\\1...\\2'))
            FROM pg_stat_statements ORDER BY total_plan_time + total_exec_time DESC
            LIMIT {LISTED_STATEMENTS}"
        );
        self.administer(&sql).lines().map(str::to_owned).collect()
    }

    /// Returns the pages that all statements have read since the profile began.
    #[must_use]
    pub fn pages_read(&self) -> u64 {
        let sql = "SELECT SUM(shared_blks_hit + shared_blks_read) FROM pg_stat_statements";
        self.administer(sql).parse().expect("the sum is a number")
    }

    fn administer(&self, sql: &str) -> String {
        self.psql("postgres", sql).expect("the server has the PROFILE_SETTINGS")
    }
}
