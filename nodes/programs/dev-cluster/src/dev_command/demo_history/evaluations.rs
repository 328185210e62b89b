//! Evaluates some generated calls as the demo's supervisor, and leaves the latest ones to do.

use std::collections::BTreeMap;

use anyhow::{Context as _, bail};
use fastrand::Rng;
use history_db::Database;
use proto::TenantName;
use proto::v1::{
    CallRecord, Evaluation, EvaluationAnswer, EvaluationAnswers, EvaluationChange, EvaluationForm,
    EvaluationNote, EvaluationQuestion, EvaluationStart, QualityTask, QualityUser, Record,
    SourceFile, document, evaluation_change::Action, quality_result::Reply,
    quality_task::Operation, record::Kind,
};

use super::{DAY_MS, HOUR_MS, agent_shifts::AGENTS};
use crate::dev_command::demo_config::DEMO_QUALITY;

const EVALUATOR: &str = "petra";
/// One call of each agent is evaluated in each period of this length.
const PERIOD_MS: u64 = 4 * DAY_MS;
const DUE_DAYS: u32 = 7;

pub(super) async fn add(
    database: &Database,
    records: &[Record],
    now_ms: u64,
) -> anyhow::Result<()> {
    let (form, mut rng) = (demo_form()?, Rng::with_seed(1));
    let mut sample: BTreeMap<(u64, usize), &CallRecord> = BTreeMap::new();
    for record in records {
        if let Some(Kind::Call(call)) = &record.kind
            && let Some(agent) = AGENTS.iter().position(|agent| agent.name == call.agent)
        {
            let periods_ago = now_ms.saturating_sub(call.ended_ms) / PERIOD_MS;
            sample.entry((periods_ago, agent)).or_insert(call);
        }
    }
    for ((periods_ago, agent), call) in sample.into_iter().rev() {
        let at_ms = now_ms.min(call.ended_ms + 3 * HOUR_MS);
        let start = Operation::Start(EvaluationStart {
            call_id: format!("{:016x}", call.call),
            form: Some(form.clone()),
            evaluator: Some(user(EVALUATOR)),
            due_days: DUE_DAYS,
            ..EvaluationStart::default()
        });
        let mut evaluation = run(database, "admin", at_ms, start).await?;
        if periods_ago == 0 {
            continue;
        }
        let questions = form.sections.iter().flat_map(|section| &section.questions);
        let answers = questions.map(|it| answer(&mut rng, it, AGENTS[agent].quality)).collect();
        let note = EvaluationNote {
            offset_ms: Some(call.answered_ms - call.offered_ms),
            text: "This evaluation was generated for the demo.".into(),
            ..EvaluationNote::default()
        };
        let answer = Action::Answer(EvaluationAnswers { answers });
        for action in [answer, Action::AddNote(note), Action::Submit(true)] {
            let (id, base_version) = (evaluation.id, evaluation.version);
            let change = EvaluationChange { id, base_version, action: Some(action) };
            evaluation = run(database, EVALUATOR, at_ms, Operation::Change(change)).await?;
        }
    }
    Ok(())
}

fn demo_form() -> anyhow::Result<EvaluationForm> {
    let file = SourceFile { name: "demo-quality.yaml".into(), text: DEMO_QUALITY.into() };
    let documents = config::parse(&[file]).unwrap_or_default();
    let form = documents.iter().find_map(|parsed| match &parsed.document.kind {
        Some(document::Kind::EvaluationForm(form)) => Some(form.clone()),
        _ => None,
    });
    form.context("the demo's evaluation form is invalid")
}

/// Chooses the question's first option, which is its best, with the probability `quality`.
fn answer(rng: &mut Rng, question: &EvaluationQuestion, quality: f64) -> EvaluationAnswer {
    let miss_rate = (1.0 - quality) * if question.critical { 0.15 } else { 1.0 };
    let option = question.options.get(usize::from(rng.f64() < miss_rate));
    let answer = option.map(|option| option.name.clone()).unwrap_or_default();
    EvaluationAnswer { question: question.name.clone(), answer }
}

fn user(name: &str) -> QualityUser {
    QualityUser { name: name.into(), ..QualityUser::default() }
}

async fn run(
    database: &Database,
    by: &str,
    now_ms: u64,
    operation: Operation,
) -> anyhow::Result<Evaluation> {
    let (tenant, operation) = (TenantName::DEFAULT.display_name().into(), Some(operation));
    let task = QualityTask { tenant, now_ms, user: Some(user(by)), operation };
    match database.run_quality_task(&task).await?.reply {
        Some(Reply::Evaluation(evaluation)) => Ok(evaluation),
        other => bail!("an evaluation was refused: {other:?}"),
    }
}
