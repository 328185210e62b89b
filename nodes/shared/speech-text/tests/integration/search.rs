//! Search terms, queries and highlights.

use speech_text::{QueryError, SearchQuery, Spelling, contains_phrase, index_terms};

#[test]
fn grammatical_forms_share_a_term() {
    let families = [
        ("en", "cancel Cancelled canceled cancelling cancellation cancellations cancels"),
        ("en", "pay pays paid paying"),
        ("en", "customer customers customer's"),
        ("de", "kündigen Kündigung Kündigungen kündigt gekündigt kuendigen ku\u{308}ndige"),
        ("de", "stornieren storniert Stornierung"),
        ("de", "liefern geliefert Lieferung"),
        ("de", "Straße Strasse Straßen"),
        ("ru", "отмена отмену отмены отменить отменил отмените"),
        ("ru", "счёт счета счетов"),
        ("ru", "кредит кредита кредиты"),
    ];
    for (language, forms) in families {
        let terms = index_terms(forms, language);
        assert_eq!(terms, vec![terms[0].clone(); forms.split(' ').count()], "{forms}");
    }
    assert_eq!(index_terms("L'été, factures!", "fr"), ["l", "été", "factures"]);
}

/// Describes a query without the spellings that need a hyphen.
fn parsed(query: &str) -> String {
    let query = SearchQuery::parse(query, "en").expect("the query is valid");
    let describe = |spellings: &[Spelling]| {
        let plain = spellings.iter().filter(|spelling| spelling.hyphen.is_none());
        plain.map(|spelling| spelling.terms.join(" ")).collect::<Vec<_>>().join("|")
    };
    let required: Vec<_> = query.required().iter().map(|group| describe(group)).collect();
    format!("{} -{}", required.join(", "), describe(query.excluded()))
}

#[test]
fn query_has_words_phrases_alternatives_and_exclusions() {
    for (query, expected) in [
        ("refunds “cancelled orders” doesn't *", "refund, cancel order, do not -"),
        ("cancel OR refund OR \"my money\" order", "cancel|refund|my money, order -"),
        ("cancel or refund", "cancel, or, refund -"),
        ("cancel AND refund ODER bill", "cancel, refund|bill -"),
        ("-bill cancel -\"my order\" –plan", "cancel -bill|my order|plan"),
        ("cancel - refund - \"my order\"", "cancel, refund, my order -"),
        ("\"yes OR -no (really)\"", "yes or no realli -"),
        ("Wi-Fi -e-mail", "wi fi|wifi -e mail|email"),
    ] {
        assert_eq!(parsed(query), expected, "{query}");
    }
}

#[test]
fn spellings_of_a_long_query_are_limited() {
    for query in
        [format!("{} ", "a".repeat(60)).repeat(8), format!("\"{}\"", "abcdefgh ".repeat(32))]
    {
        let query = SearchQuery::parse(&query, "en").expect("the query is valid");
        let terms: usize = query.required().iter().flatten().map(|it| it.terms.len()).sum();
        assert!(terms <= 232, "{terms}");
    }
}

#[test]
fn invalid_queries_are_rejected() {
    let many_words = format!("\"{}\"", "a ".repeat(33));
    let cases = [
        (" * \"\" ", QueryError::Empty),
        ("\"cancel my", QueryError::UnclosedQuote),
        (&"a".repeat(501), QueryError::TooLong),
        (&many_words, QueryError::TooLong),
        ("-cancel -\"my order\"", QueryError::OnlyExclusions),
        ("OR cancel", QueryError::MisplacedOr),
        ("cancel OR", QueryError::MisplacedOr),
        ("cancel OR OR refund", QueryError::MisplacedOr),
        ("cancel OR -refund", QueryError::MisplacedOr),
        ("order -cancel OR refund", QueryError::MisplacedOr),
        ("cancel|refund", QueryError::MisplacedOr),
        ("(cancel OR refund) order", QueryError::Brackets),
        ("canc*", QueryError::Wildcard),
        ("cancel NOT refund", QueryError::UnsupportedOperator),
    ];
    for (query, error) in cases {
        assert_eq!(SearchQuery::parse(query, "en"), Err(error));
    }
}

#[test]
fn highlights_are_the_words_as_written() {
    let query = SearchQuery::parse("cancel \"does not work\"", "en").expect("the query is valid");
    let text = "Cancelling works, but it doesn't work. Cancelling, cancelled!";
    assert_eq!(query.highlights(text, "en"), ["Cancelling", "doesn't", "work", "cancelled"]);

    let query = SearchQuery::parse("emails OR notable -send", "en").expect("the query is valid");
    let text = "I am not able to send an E-Mail or an email.";
    assert_eq!(query.highlights(text, "en"), ["E-Mail", "email"]);
}

#[test]
fn phrase_must_be_consecutive() {
    let terms = index_terms("I cancelled my orders yesterday.", "en");
    assert!(contains_phrase(&terms, "Cancel my order", "en"));
    assert!(!contains_phrase(&terms, "cancel order", "en"));
    assert!(!contains_phrase(&terms, "?", "en"));
}
