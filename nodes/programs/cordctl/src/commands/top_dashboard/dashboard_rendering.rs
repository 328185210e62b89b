//! Draws the `cordctl top` dashboard into a terminal frame of any size.

use proto::v1::{GatewayInfo, NodeInfo, QueueInfo, ShardInfo, Status};
use ratatui::{
    Frame,
    layout::{Constraint, Layout, Rect},
    style::{Color, Modifier, Style},
    text::{Line, Span},
    widgets::{Paragraph, Row, Table},
};

use super::{ClusterStatusSnapshot, DashboardState};
use crate::{
    output_rendering::{StateSeverity, format_duration, format_percent, or_dash},
    terminal_text::{sanitize, sanitize_lines},
};

const HEADER_LINES: u16 = 3;

/// Draws the dashboard, cropped to the frame. The queue table is scrolled to the queue at index
/// `first`. `keys` is the keyboard help for the bottom line, if any.
pub(super) fn draw(
    frame: &mut Frame<'_>,
    dashboard: &DashboardState,
    first: usize,
    keys: Option<&str>,
) {
    let [area, foot] =
        Layout::vertical([Constraint::Min(0), Constraint::Length(keys.map_or(0, |_| 1))])
            .areas(frame.area());
    frame.render_widget(Line::styled(keys.unwrap_or_default(), Modifier::DIM), foot);
    let Some(snapshot) = &dashboard.snapshot else {
        let text = dashboard.error.as_deref().unwrap_or("connecting to the cluster ...");
        frame.render_widget(Paragraph::new(sanitize_lines(text)), area);
        return;
    };
    let [nodes, shards, gateways] = fitted_heights(snapshot, area.height).map(Constraint::Length);
    let rows = Layout::vertical([
        Constraint::Length(HEADER_LINES),
        nodes,
        shards,
        gateways,
        Constraint::Min(0),
    ]);
    let [head, nodes, shards, gateways, queues] = rows.areas(area);
    // The user may have scrolled up to queues that the node has not sent yet. Until they arrive,
    // start the table at the first queue that is available.
    let first = first.max(snapshot.first);
    let rest = snapshot.queues.get(first - snapshot.first..).unwrap_or_default();
    let fit = rest.len().min(usize::from(queues.height.saturating_sub(1)));
    let range = match fit {
        0 => format!("queues: {}", snapshot.total),
        fit => format!("queues: {} to {} of {}", first + 1, first + fit, snapshot.total),
    };
    draw_header(frame, head, &snapshot.status, &range, dashboard.error.as_deref());
    draw_nodes(frame, nodes, &snapshot.nodes);
    draw_shards(frame, shards, &snapshot.shards);
    draw_gateways(frame, gateways, &snapshot.gateways);
    draw_queues(frame, queues, rest);
}

/// Returns the number of terminal lines needed to show all nodes, shards, gateways and received
/// queues.
pub(super) fn required_lines(snapshot: &ClusterStatusSnapshot) -> u16 {
    let queues = u16::try_from(snapshot.queues.len()).unwrap_or(u16::MAX).saturating_add(1);
    table_heights(snapshot, usize::MAX)
        .into_iter()
        .fold(HEADER_LINES, u16::saturating_add)
        .saturating_add(queues)
}

/// Returns how many queues fit on a terminal with `lines` lines, including the help line. The
/// result is at least 1.
pub(super) fn visible_queues(snapshot: &ClusterStatusSnapshot, lines: u16) -> usize {
    let lines = lines.saturating_sub(1);
    let above =
        fitted_heights(snapshot, lines).into_iter().fold(HEADER_LINES + 1, u16::saturating_add);
    usize::from(lines.saturating_sub(above)).max(1)
}

/// Returns the heights in lines of the node, shard and gateway tables. They are shortened if
/// necessary to leave up to half of the terminal for the queue table.
fn fitted_heights(snapshot: &ClusterStatusSnapshot, lines: u16) -> [u16; 3] {
    let queues = u16::try_from(snapshot.total).unwrap_or(u16::MAX).saturating_add(1).min(lines / 2);
    let left = lines.saturating_sub(HEADER_LINES).saturating_sub(queues);
    let fits = |rows_max: &usize| {
        table_heights(snapshot, *rows_max).into_iter().fold(0, u16::saturating_add) <= left
    };
    let longest = [snapshot.nodes.len(), snapshot.shards.len(), snapshot.gateways.len()]
        .into_iter()
        .max()
        .unwrap_or_default();
    table_heights(snapshot, (1..=longest.min(usize::from(lines))).rev().find(fits).unwrap_or(1))
}

/// Returns the heights in lines of the node, shard and gateway tables when each shows at most
/// `rows_max` rows. A height includes the table's heading and one blank line.
fn table_heights(snapshot: &ClusterStatusSnapshot, rows_max: usize) -> [u16; 3] {
    let lines =
        |rows: usize| u16::try_from(rows.min(rows_max)).unwrap_or(u16::MAX).saturating_add(2);
    [snapshot.nodes.len(), snapshot.shards.len(), snapshot.gateways.len()].map(lines)
}

fn draw_header(
    frame: &mut Frame<'_>,
    area: Rect,
    status: &Status,
    queues: &str,
    error: Option<&str>,
) {
    let Status {
        nodes_up, nodes_total, shards_led, shards_total, gateways_up, gateways_total, ..
    } = status;
    let cluster_line = Line::from(vec![
        Span::styled("cordboard", Modifier::BOLD),
        count("nodes", *nodes_up, *nodes_total),
        count("shard leaders", *shards_led, *shards_total),
        count("gateways", *gateways_up, *gateways_total),
        Span::raw(format!(
            "   config version {}   reported by {}",
            status.config_version,
            sanitize(&status.answered_by)
        )),
    ]);
    let calls_line = Line::from(format!(
        "calls: {} waiting, {} talking   agents: {} of {} ready   {queues}",
        status.calls_waiting, status.calls_talking, status.agents_ready, status.agents_total
    ));
    let last = match error {
        Some(error) => Line::styled(
            format!("data is stale: {}", sanitize(error)),
            style_for(StateSeverity::Bad),
        ),
        None => Line::default(),
    };
    frame.render_widget(Paragraph::new(vec![cluster_line, calls_line, last]), area);
}

fn count(what: &str, up: u32, total: u32) -> Span<'static> {
    let severity = if up == total { StateSeverity::Good } else { StateSeverity::Bad };
    Span::styled(format!("   {what} {up}/{total}"), style_for(severity))
}

fn draw_nodes(frame: &mut Frame<'_>, area: Rect, nodes: &[NodeInfo]) {
    let rows = nodes.iter().map(|node| {
        let state = if node.up { "up" } else { "down" };
        let values =
            [node.leads.to_string(), node.replicas.to_string(), format_duration(node.uptime_ms)];
        let [leads, replicas, uptime] = values;
        row(
            [sanitize(&node.id), state.to_owned(), leads, replicas, uptime, sanitize(&node.grpc)],
            state,
        )
    });
    let widths = [10, 8, 8, 10, 10, 40];
    table(frame, area, ["NODE", "STATE", "LEADERS", "REPLICAS", "UPTIME", "GRPC"], widths, rows);
}

fn draw_shards(frame: &mut Frame<'_>, area: Rect, shards: &[ShardInfo]) {
    let rows = shards.iter().map(|shard| {
        let leader =
            if shard.leader.is_empty() { "none".to_owned() } else { sanitize(&shard.leader) };
        let replicas = sanitize(&shard.replicas.join(","));
        let state = if shard.leader.is_empty() { "none" } else { "up" };
        let cells = [
            shard.id.to_string(),
            leader,
            replicas,
            shard.term.to_string(),
            shard.applied.to_string(),
        ];
        row(cells, state)
    });
    table(
        frame,
        area,
        ["SHARD", "LEADER", "REPLICAS", "TERM", "APPLIED"],
        [10, 8, 18, 10, 16],
        rows,
    );
}

fn draw_gateways(frame: &mut Frame<'_>, area: Rect, gateways: &[GatewayInfo]) {
    let rows = gateways.iter().map(|gateway| {
        let state = if gateway.up { "up" } else { "down" };
        row(
            [
                sanitize(&gateway.id),
                state.to_owned(),
                gateway.legs.to_string(),
                sanitize(&gateway.sip),
            ],
            state,
        )
    });
    table(frame, area, ["GATEWAY", "STATE", "LEGS", "SIP"], [10, 8, 8, 40], rows);
}

/// Returns a queue's name prefixed with its tenant, because tenants can have queues with the same
/// name.
fn full_name(queue: &QueueInfo) -> String {
    if queue.tenant.is_empty() {
        queue.name.clone()
    } else {
        format!("{}/{}", queue.tenant, queue.name)
    }
}

/// A column's heading, width and cell formatter.
type QueueColumn = (&'static str, u16, fn(&QueueInfo) -> String);

/// Columns of the queue table. A narrow terminal shows only the first ones.
const QUEUE_COLUMNS: [QueueColumn; 11] = [
    ("QUEUE", 24, |it| sanitize(&full_name(it))),
    ("WAITING", 8, |it| it.waiting.to_string()),
    ("LONGEST", 8, |it| format_duration(it.longest_wait_ms)),
    ("RINGING", 8, |it| it.offered.to_string()),
    ("TALKING", 8, |it| it.talking.to_string()),
    ("READY", 9, |it| format!("{}/{}", it.agents_ready, it.agents_total)),
    ("ANSWERED", 9, |it| it.calls_answered.to_string()),
    ("ABANDONED", 10, |it| it.calls_abandoned.to_string()),
    ("SL", 7, |it| {
        or_dash(it.now.as_ref().and_then(|now| now.service_level_permille()).map(format_percent))
    }),
    ("ASA", 7, |it| or_dash(it.now.as_ref().and_then(|now| now.asa_ms()).map(format_duration))),
    ("OPEN", 5, |it| if it.open { "yes" } else { "no" }.to_owned()),
];

fn draw_queues(frame: &mut Frame<'_>, area: Rect, queues: &[QueueInfo]) {
    let mut left = area.width;
    let fits = |column: &&QueueColumn| {
        let is_first = left == area.width;
        let rest = left.checked_sub(column.1 + 1);
        left = rest.unwrap_or_default();
        is_first || rest.is_some()
    };
    let columns: Vec<_> = QUEUE_COLUMNS.iter().take_while(fits).collect();
    let rows = queues.iter().map(|queue| {
        let state = match (queue.waiting, queue.agents_ready) {
            (0, _) => "idle",
            (_, 0) => "offered",
            _ => "ready",
        };
        row(columns.iter().map(|(_, _, cell)| cell(queue)), state)
    });
    let widths = columns.iter().map(|(_, width, _)| *width);
    table(frame, area, columns.iter().map(|(head, ..)| *head), widths, rows);
}

fn row(cells: impl IntoIterator<Item = String>, state: &str) -> Row<'static> {
    Row::new(cells).style(style_for(StateSeverity::from_state(state)))
}

fn table(
    frame: &mut Frame<'_>,
    area: Rect,
    headers: impl IntoIterator<Item = &'static str>,
    widths: impl IntoIterator<Item = u16>,
    rows: impl Iterator<Item = Row<'static>>,
) {
    // Format only the visible rows, because there may be thousands of queues.
    let rows = rows.take(usize::from(area.height));
    let head = Row::new(headers).style(Modifier::BOLD);
    let widths = widths.into_iter().map(Constraint::Length);
    frame.render_widget(Table::new(rows, widths).header(head), area);
}

fn style_for(severity: StateSeverity) -> Style {
    match severity {
        StateSeverity::Plain | StateSeverity::Good => Style::new(),
        StateSeverity::Busy => Style::new().fg(Color::Yellow),
        StateSeverity::Bad => Style::new().fg(Color::Red),
    }
}

#[cfg(test)]
mod tests {
    use ratatui::{Terminal, backend::TestBackend};

    use super::*;

    fn busy_state() -> DashboardState {
        let queues = (0..50).map(|n| QueueInfo {
            name: format!("queue{n}"),
            waiting: n,
            ..QueueInfo::default()
        });
        let snapshot = ClusterStatusSnapshot {
            nodes: vec![
                NodeInfo { id: "n1\x1b[2J".to_owned(), up: true, ..NodeInfo::default() };
                30
            ],
            shards: vec![ShardInfo::default(); 2],
            gateways: vec![GatewayInfo::default(); 2],
            queues: queues.collect(),
            ..ClusterStatusSnapshot::default()
        };
        DashboardState { snapshot: Some(snapshot), error: Some("n1 is gone\nand more".to_owned()) }
    }

    #[test]
    fn drawing_succeeds_at_any_terminal_size() {
        let dashboard = [DashboardState::default(), busy_state()];
        for (columns, lines) in [(0, 0), (1, 1), (2, 9), (300, 1), (1, 300), (40, 5), (200, 80)] {
            for dashboard in &dashboard {
                for first in [0, 49, 50, usize::MAX] {
                    let mut terminal = Terminal::new(TestBackend::new(columns, lines))
                        .expect("the test terminal is created");
                    terminal
                        .draw(|frame| draw(frame, dashboard, first, Some("q quit")))
                        .expect("the dashboard renders");
                }
            }
        }
    }
    fn screen(dashboard: &DashboardState, first: usize, lines: u16) -> String {
        let mut terminal =
            Terminal::new(TestBackend::new(120, lines)).expect("the test terminal is created");
        terminal
            .draw(|frame| draw(frame, dashboard, first, Some("q quit")))
            .expect("the dashboard renders");
        let cells = terminal.backend().buffer().content();
        let line = |row: &[ratatui::buffer::Cell]| {
            row.iter().map(|cell| cell.symbol()).collect::<String>() + "\n"
        };
        cells.chunks(120).map(line).collect()
    }

    fn sample_snapshot(nodes: usize, queues: usize) -> ClusterStatusSnapshot {
        let queue = |n| QueueInfo { name: format!("queue{n};"), ..QueueInfo::default() };
        let node = |n| NodeInfo { id: format!("n{n};"), up: true, ..NodeInfo::default() };
        let (nodes, queues) =
            ((0..nodes).map(node).collect(), (0..queues).map(queue).collect::<Vec<_>>());
        ClusterStatusSnapshot {
            nodes,
            total: queues.len(),
            queues,
            ..ClusterStatusSnapshot::default()
        }
    }

    #[test]
    fn everything_is_shown_on_a_large_terminal() {
        let snapshot = sample_snapshot(20, 15);
        let lines = required_lines(&snapshot) + 1;
        assert_eq!(visible_queues(&snapshot, lines), 15);
        let text = screen(&DashboardState { snapshot: Some(snapshot), error: None }, 0, lines);
        assert!((0..20).all(|n| text.contains(&format!("n{n};"))), "{text}");
        assert!((0..15).all(|n| text.contains(&format!("queue{n};"))), "{text}");
        assert!(text.trim_end().ends_with("q quit"), "{text}");
    }

    #[test]
    fn many_nodes_leave_half_of_the_terminal_to_the_queues() {
        let snapshot = sample_snapshot(60, 60);
        let visible_count = visible_queues(&snapshot, 41);
        assert!((18..=20).contains(&visible_count), "{visible_count}");
        let text = screen(
            &DashboardState { snapshot: Some(snapshot), error: None },
            60 - visible_count,
            41,
        );
        assert!(
            text.contains("queue59;")
                && text.contains(&format!("{} to 60 of 60", 61 - visible_count)),
            "{text}"
        );
    }
}
