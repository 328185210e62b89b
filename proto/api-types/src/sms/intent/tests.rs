use std::collections::BTreeMap;

use super::*;

/// Returns the label, the classification and the text of each reply in a file.
fn classified(file: &str) -> impl Iterator<Item = (&str, &'static str, &str)> {
    file.lines().filter(|line| !line.starts_with('#')).map(|line| {
        let (label, text) = line.split_once('\t').expect("the line has a label");
        match classify(&text.replace("\\n", "\n"), &SmsProvider::default()) {
            SmsIntent::Unspecified => (label, "none", text),
            intent => (label, intent.name(), text),
        }
    })
}

#[test]
fn tuning_replies_have_their_intent() {
    for (label, intent, text) in classified(include_str!("tuning_replies.tsv")) {
        assert_eq!(intent, label, "{text}");
    }
}

#[test]
fn manual_has_the_results_of_the_held_out_replies() {
    let mut counts = BTreeMap::<_, usize>::new();
    for (label, intent, _) in classified(include_str!("held_out_replies.tsv")) {
        *counts.entry((label, intent)).or_default() += 1;
    }

    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/guides/campaigns/sms-opt-outs.md");
    let page = std::fs::read_to_string(page).expect("the manual has the page");
    for (label, title) in [
        ("opt-out", "Plain request"),
        ("possible-opt-out", "Doubtful reply"),
        ("none", "Ordinary reply"),
    ] {
        let [honoured, reviewed, ordinary] = ["opt-out", "possible-opt-out", "none"]
            .map(|intent| counts.get(&(label, intent)).copied().unwrap_or_default());
        let total = honoured + reviewed + ordinary;
        let row = format!("| {title} | {total} | {honoured} | {reviewed} | {ordinary} |");
        assert!(page.contains(&row), "docs/guides/campaigns/sms-opt-outs.md lacks the row {row}");
    }
}

#[test]
fn configured_keywords_extend_the_standard_ones() {
    let provider = SmsProvider {
        opt_out_keywords: vec!["Arrêt".into(), "Стоп".into(), "!".into()],
        opt_in_keywords: vec!["Yes".into()],
        help_keywords: vec!["Aide".into()],
        provider_keywords: vec!["STOP".into()],
        ..SmsProvider::default()
    };
    for (text, intent) in [
        ("ARRÊT", SmsIntent::OptOut),
        ("Стоп. Спасибо", SmsIntent::OptOut),
        ("стоп завтра", SmsIntent::PossibleOptOut),
        ("yes!", SmsIntent::OptIn),
        ("aide", SmsIntent::Help),
        ("?", SmsIntent::Unspecified),
        ("", SmsIntent::Unspecified),
    ] {
        assert_eq!(classify(text, &provider), intent, "{text}");
    }
    assert!(is_answered_by_provider(" stop ", &provider));
    assert!(!is_answered_by_provider("stop please", &provider));
}
