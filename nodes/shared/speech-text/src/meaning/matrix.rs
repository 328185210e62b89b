//! The linear algebra that training a classifier needs.

use std::ops::Range;

/// A symmetric matrix.
#[derive(Clone)]
pub(super) struct Matrix {
    rows: Vec<Vec<f32>>,
}

impl Matrix {
    /// Builds a matrix from the entries of its lower triangle.
    pub(super) fn symmetric(size: usize, entry: impl Fn(usize, usize) -> f32) -> Self {
        let mut rows: Vec<Vec<f32>> = Vec::with_capacity(size);
        for row in 0..size {
            let entries: Vec<f32> = (0..=row).map(|column| entry(row, column)).collect();
            for (earlier, value) in rows.iter_mut().zip(&entries) {
                earlier.push(*value);
            }
            rows.push(entries);
        }
        Self { rows }
    }

    pub(super) const fn size(&self) -> usize {
        self.rows.len()
    }

    pub(super) fn row(&self, row: usize) -> &[f32] {
        &self.rows[row]
    }

    /// Returns the square part with these rows and columns.
    pub(super) fn block(&self, range: Range<usize>) -> Self {
        let part = |row: &Vec<f32>| row[range.start..range.end].to_vec();
        Self { rows: self.rows[range.start..range.end].iter().map(part).collect() }
    }

    /// Adds `ridge` to the diagonal.
    pub(super) fn with_ridge(mut self, ridge: f32) -> Self {
        for (index, row) in self.rows.iter_mut().enumerate() {
            row[index] += ridge;
        }
        self
    }

    /// Inverts a positive definite matrix by Gauss-Jordan elimination, which then needs no
    /// pivoting. Returns `None` for any other matrix.
    pub(super) fn inverse(mut self) -> Option<Self> {
        for index in 0..self.rows.len() {
            let mut pivot_row = std::mem::take(&mut self.rows[index]);
            let pivot = std::mem::replace(&mut pivot_row[index], 1.0);
            if !pivot.is_normal() || pivot < 0.0 {
                return None;
            }
            for entry in &mut pivot_row {
                *entry /= pivot;
            }
            for row in self.rows.iter_mut().filter(|row| !row.is_empty()) {
                let factor = std::mem::take(&mut row[index]);
                for (entry, pivot_entry) in row.iter_mut().zip(&pivot_row) {
                    *entry -= factor * pivot_entry;
                }
            }
            self.rows[index] = pivot_row;
        }
        Some(self)
    }
}

/// Returns the dot product. Its eight separate sums let the compiler use vector instructions.
pub(super) fn dot(first: &[f32], second: &[f32]) -> f32 {
    let ((first, first_rest), (second, second_rest)) =
        (first.as_chunks::<8>(), second.as_chunks::<8>());
    let mut sums = [0.0; 8];
    for (first, second) in first.iter().zip(second) {
        for (sum, (a, b)) in sums.iter_mut().zip(first.iter().zip(second)) {
            *sum += a * b;
        }
    }
    let rest: f32 = first_rest.iter().zip(second_rest).map(|(a, b)| a * b).sum();
    sums.iter().sum::<f32>() + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn product_with_the_inverse_is_the_identity() {
        let entry = |row: usize, column: usize| (-0.2 * row.abs_diff(column) as f32).exp();
        let matrix = Matrix::symmetric(19, entry).with_ridge(0.1);
        let inverse = matrix.clone().inverse().expect("the matrix is positive definite");
        for (row, column) in (0..19).flat_map(|row| (0..19).map(move |column| (row, column))) {
            let product = dot(matrix.row(row), inverse.row(column));
            assert!((product - f32::from(row == column)).abs() < 1e-4, "{row} {column}: {product}");
        }
        assert!(Matrix::symmetric(2, |_, _| 1.0).inverse().is_none());
    }
}
